import type { ClientFilter } from "../../../peers/actions/members.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { ClientContext, ServerContext } from "../../context.ts";
import { findClients, readFilter } from "./filter.ts";
import { askOtherMembers } from "./other-members.ts";

/** `CLIENT KILL addr` replies OK. `CLIENT KILL filter value …` returns the number of disconnected clients. */
export function kill(me: ClientContext, args: Arguments): void {
  const { out, server } = me;
  const isOldForm = args.count === 3;
  const filter: ClientFilter | string = isOldForm
    ? { excludedIds: [], values: { addr: args.text(2) } }
    : readFilter(me, args);
  if (typeof filter === "string") {
    out.error(filter);
    return;
  }
  const killedHere = killClients(server, filter, me);
  // Once all named clients are found, the remaining members do not matter.
  const named = filter.ids?.length ?? (filter.values.addr === undefined ? Number.POSITIVE_INFINITY : 1);
  const reply = (counts: readonly number[], failures: string): void => {
    const killed = counts.reduce((sum, count) => sum + count, killedHere);
    if (failures !== "" && killed < named)
      out.error(
        `ERR ${killed} clients were disconnected, but others may remain at ${failures}: try again, or send the command there`,
      );
    else if (!isOldForm) out.integer(killed);
    else if (killed > 0) out.ok();
    else out.error("ERR No such client");
  };
  if (killedHere >= named) reply([], "");
  else askOtherMembers(me, async (ask) => (await ask("killClients", { filter })).killed, reply);
}

/** Disconnects the matching clients of this member, and returns their number. `me` still gets its reply. */
export function killClients(server: ServerContext, filter: ClientFilter, me?: ClientContext): number {
  const victims = new Set(findClients(server, filter));
  for (const victim of victims) {
    if (victim === me) me.close("whenSent");
    else victim.close("now");
  }
  return victims.size;
}
