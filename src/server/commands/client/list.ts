import { limits } from "../../../base/limits.ts";
import type { ClientFilter } from "../../../peers/actions/members.ts";
import type { ReplyOf } from "../../../peers/actions/table.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { ClientContext, ServerContext } from "../../context.ts";
import { describeClient } from "./describe.ts";
import { findClients, readFilter } from "./filter.ts";
import { type AskMember, askOtherMembers } from "./other-members.ts";

/** CLIENT LIST [filter value ...]. Applications poll it, so it must not fail while a member is unreachable. */
export function list(client: ClientContext, args: Arguments): void {
  const { out, server } = client;
  const filter = readFilter(client, args);
  if (typeof filter === "string") {
    out.error(filter);
    return;
  }
  const lines = findClients(server, filter).map(describeClient);
  const reply = (lists: readonly string[], failures: string): void => {
    if (failures !== "") logOmission(server, failures);
    out.verbatim("txt", lines.concat(lists).join(""));
  };
  if (!client.mayAnswerLater || lines.length === filter.ids?.length) reply([], "");
  else askOtherMembers(client, (ask) => readPages(ask, filter), reply);
}

async function readPages(ask: AskMember, filter: ClientFilter): Promise<string> {
  let lines = "";
  for (let fromId: number | undefined = 0; fromId !== undefined;) {
    const page: ReplyOf<"listClients"> = await ask("listClients", { filter, fromId });
    lines += page.lines;
    fromId = page.nextId;
  }
  return lines;
}

/** Returns as many `lines` as fit in a reply to another member, and the `nextId` if there are more. */
export function listPage(
  server: ServerContext,
  filter: ClientFilter,
  fromId: number,
): ReplyOf<"listClients"> {
  const clients = [...new Set(findClients(server, filter))].filter(({ state }) => state.id >= fromId);
  let lines = "";
  for (const client of clients.sort((a, b) => a.state.id - b.state.id)) {
    // JSON may double the size of names.
    if (lines.length > limits.peerAnswerBytesMax / 3) return { lines, nextId: client.state.id };
    lines += describeClient(client);
  }
  return { lines };
}

/** When each server may log the next incomplete list, in monotonic ms. */
const quietUntilMs = new WeakMap<ServerContext, number>();

function logOmission(server: ServerContext, failures: string): void {
  if (server.coarseMs < (quietUntilMs.get(server) ?? 0)) return;
  quietUntilMs.set(server, server.coarseMs + 60_000);
  server.parts.logger.info(`CLIENT LIST omits the clients of ${failures}`);
}
