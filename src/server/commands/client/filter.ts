import { parseAddress } from "../../../base/address.ts";
import { limits } from "../../../base/limits.ts";
import type { ClientFilter } from "../../../peers/actions/members.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { ClientState } from "../../connection/client-state.ts";
import type { ClientContext, ServerContext } from "../../context.ts";
import { syntaxError } from "../parsing.ts";
import { flagsOf } from "./describe.ts";

interface Criterion {
  matches(client: ClientContext, value: string): boolean;
  /** Returns the error for an invalid value at argument `at`, or "". `name` is the filter's lowercase name. */
  check?(args: Arguments, at: number, name: string, server: ServerContext): string;
}

/** The criteria that have a variant with the prefix NOT-. */
const negatable: Readonly<Record<string, Criterion>> = {
  addr: equals(({ remoteAddress }) => remoteAddress),
  laddr: equals(({ localAddress }) => localAddress),
  ip: equals(({ remoteAddress }) => parseAddress(remoteAddress)?.host),
  name: equals(({ name }) => name),
  "lib-name": equals(({ libraryName }) => libraryName),
  "lib-ver": equals(({ libraryVersion }) => libraryVersion),
  db: { ...equals(({ db }) => String(db)), check: checkDatabase },
  user: {
    ...equals(({ user }) => user),
    check: (args, at, _name, { access }) =>
      access.users.has(args.text(at)) ? "" : `ERR No such user '${quote(args, at)}'`,
  },
  type: {
    matches: ({ state }, type) => type.toLowerCase() === (state.isSubscribed ? "pubsub" : "normal"),
    check: (args, at) =>
      clientTypes.some((type) => args.is(at, type)) ? "" : `ERR Unknown client type '${quote(args, at)}'`,
  },
  flags: hasLetters("flags", "OSMPxbtRBdcuAUreTIiEN", flagsOf),
  capa: hasLetters("capa", "r", ({ state }) => (state.followsRedirects ? "r" : "")),
};

const criteria: ReadonlyMap<string, Criterion> = new Map([
  ...Object.entries(negatable).flatMap(([name, criterion]): [string, Criterion][] => [
    [name, criterion],
    [`not-${name}`, { ...criterion, matches: (client, value) => !criterion.matches(client, value) }],
  ]),
  ["maxage", secondsSince(({ connectedMs }) => connectedMs)],
  ["idle", secondsSince(({ lastActiveMs }) => lastActiveMs)],
]);

const clientTypes: readonly string[] = ["normal", "master", "primary", "slave", "replica", "pubsub"];

/** Parses the filters of CLIENT LIST or KILL, or returns an error. If one is repeated, the last applies, as in Redis. */
export function readFilter({ server, state }: ClientContext, args: Arguments): ClientFilter | string {
  const filter: ClientFilter = { excludedIds: [], values: {} };
  let skipsMe = args.is(1, "kill");
  for (let at = 3; at <= args.count; at += 2) {
    if (at === args.count) return syntaxError;
    const name = args.text(at - 1).toLowerCase();
    if (name === "id" || name === "not-id") {
      const ids = readIds(args, at);
      if (typeof ids === "string") return ids;
      filter[name === "id" ? "ids" : "excludedIds"] = ids;
      at += ids.length - 1;
    } else if (name === "skipme" && (args.is(at, "yes") || args.is(at, "no"))) skipsMe = args.is(at, "yes");
    else {
      const problem = criteria.has(name) ? criteria.get(name)!.check?.(args, at, name, server) : syntaxError;
      if (problem) return problem;
      filter.values[name] = args.text(at);
    }
  }
  if (skipsMe) filter.excludedIds.push(state.id);
  return filter;
}

/** Returns the matching clients of this member. */
export function findClients(
  { clients }: ServerContext,
  { ids, excludedIds, skipsLinks, values }: ClientFilter,
): ClientContext[] {
  const excluded = new Set(excludedIds);
  const wanted = Object.entries(values);
  return (ids?.flatMap((id) => clients.get(id) ?? []) ?? [...clients.values()]).filter(
    (client) =>
      !excluded.has(client.state.id) &&
      !(skipsLinks && client.state.port.isPreauthenticated) &&
      wanted.every(([name, value]) => criteria.get(name)!.matches(client, value)),
  );
}

/** Reads the integers from argument `from` on, or returns Redis' error. */
function readIds(args: Arguments, from: number): number[] | string {
  const ids: number[] = [];
  for (let at = from; at < args.count && args.integer(at) !== undefined; at++)
    if (ids.push(Number(args.integer(at))) > limits.clientIdsMax)
      return `TOO_LARGE at most ${limits.clientIdsMax} clients are looked up at once`;
  if (args.is(1, "kill"))
    return ids.length > 0 && ids.every((id) => id > 0) ? ids : "ERR client-id should be greater than 0";
  return ids.length === 0 || from + ids.length === args.count - 1 ? "ERR Invalid client ID" : ids;
}

/** An unset field equals nothing, not even the empty string. */
function equals(fieldOf: (state: ClientState) => string | undefined): Criterion {
  return { matches: ({ state }, value) => value !== "" && fieldOf(state) === value };
}

function hasLetters(field: string, known: string, lettersOf: (client: ClientContext) => string): Criterion {
  const pattern = new RegExp(`^[${known}]{0,64}$`);
  return {
    matches: (client, letters) => [...letters].every((letter) => lettersOf(client).includes(letter)),
    check: (args, at, name) =>
      pattern.test(args.text(at))
        ? ""
        : `ERR Unknown ${field} found in the ${name === field ? "provided" : name.toUpperCase()} filter: ${quote(args, at)}`,
  };
}

function secondsSince(timeOf: (state: ClientState) => number): Criterion {
  return {
    matches: ({ server, state }, seconds) => server.coarseMs - timeOf(state) >= Number(seconds) * 1000,
    check: (args, at, name) => {
      const seconds = args.integer(at);
      if (seconds === undefined) return `ERR ${name} is not an integer or out of range`;
      return seconds < 1 ? `ERR ${name} should be greater than 0` : "";
    },
  };
}

function checkDatabase(args: Arguments, at: number, name: string, server: ServerContext): string {
  const db = args.integer(at);
  if (db === undefined) return `ERR ${name.toUpperCase()} is not an integer or out of range`;
  const last = server.engineSettings.databases - 1;
  return db < 0 || db > last ? `ERR ${name.toUpperCase()} number should be between 0 and ${last}` : "";
}

function quote(args: Arguments, at: number): string {
  return args.quoted(at).slice(0, 128);
}
