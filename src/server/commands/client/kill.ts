import type { Arguments } from "../../../protocol/arguments.ts";
import type { AccessControl } from "../../access/access-control.ts";
import type { ClientContext } from "../../context.ts";
import { syntaxError } from "../parsing.ts";
import { clientTypeAt, typeOf, unknownClientType } from "./list.ts";

/** The clients that CLIENT KILL disconnects: those that match every given field. */
interface Filter {
  id?: number;
  type?: string;
  user?: string;
  address?: string;
  localAddress?: string;
  ageMsMin?: number;
  skipsMe: boolean;
}

/** `CLIENT KILL addr` replies OK. `CLIENT KILL filter value …` returns the number of disconnected clients. */
export function kill(connection: ClientContext, args: Arguments): void {
  const { out } = connection;
  const isOldForm = args.count === 3;
  const filter = isOldForm
    ? { address: args.text(2), skipsMe: false }
    : readFilter(connection.server.access, args);
  if (typeof filter === "string") {
    out.error(filter);
    return;
  }
  const killed = killMatching(connection, filter);
  if (!isOldForm) out.integer(killed);
  else if (killed > 0) out.ok();
  else out.error("ERR No such client");
}

/**
 * Parses the filters of CLIENT KILL, or returns an error. If a filter is repeated, the last one applies, as
 * in Redis.
 */
function readFilter({ users }: AccessControl, args: Arguments): Filter | string {
  const filter: Filter = { skipsMe: true };
  for (let i = 2; i < args.count; i += 2) {
    const problem = i + 1 < args.count ? readOption(args, i, filter) : syntaxError;
    if (problem !== "") return problem;
  }
  if (filter.user !== undefined && !users.has(filter.user))
    return `ERR No such user '${filter.user.split("\0", 1)[0]!.slice(0, 128)}'`;
  return filter;
}

/** Parses the option at `i` and its value into `filter`. Returns an error, or "". */
function readOption(args: Arguments, i: number, filter: Filter): string {
  const value = i + 1;
  if (args.is(i, "id")) {
    const id = args.integer(value);
    if (id === undefined || id < 1) return "ERR client-id should be greater than 0";
    filter.id = Number(id);
  } else if (args.is(i, "type")) {
    const type = clientTypeAt(args, value);
    if (type === undefined) return unknownClientType(args, value);
    filter.type = type;
  } else if (args.is(i, "addr")) {
    filter.address = args.text(value);
  } else if (args.is(i, "laddr")) {
    filter.localAddress = args.text(value);
  } else if (args.is(i, "user")) {
    filter.user = args.text(value);
  } else if (args.is(i, "maxage")) {
    const age = args.integer(value);
    if (age === undefined) return "ERR maxage is not an integer or out of range";
    if (age < 1) return "ERR maxage should be greater than 0";
    filter.ageMsMin = Number(age) * 1000;
  } else if (args.is(i, "skipme") && (args.is(value, "yes") || args.is(value, "no"))) {
    filter.skipsMe = args.is(value, "yes");
  } else {
    return syntaxError;
  }
  return "";
}

function killMatching(me: ClientContext, filter: Filter): number {
  const { server } = me;
  const found = [...server.clients.values()].filter((connection) =>
    matches(connection, filter, server.coarseMs),
  );
  const victims = filter.skipsMe ? found.filter((connection) => connection !== me) : found;
  for (const victim of victims) {
    // A client that kills itself still gets the reply.
    if (victim === me) me.closeWhenSent();
    else victim.kill();
  }
  return victims.length;
}

function matches({ state }: ClientContext, filter: Filter, nowMs: number): boolean {
  const { id, type, user, address, localAddress, ageMsMin } = filter;
  return (
    (id === undefined || state.id === id) &&
    (type === undefined || type === typeOf(state)) &&
    (user === undefined || user === state.user) &&
    (address === undefined || state.remoteAddress === address) &&
    (localAddress === undefined || state.localAddress === localAddress) &&
    (ageMsMin === undefined || nowMs - state.connectedMs >= ageMsMin)
  );
}
