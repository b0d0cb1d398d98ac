import { limits } from "../../../base/limits.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import { Tracker } from "../../../pubsub/tracker.ts";
import type { ClientContext, LocalHandler } from "../../context.ts";
import { notAnInteger, syntaxError } from "../parsing.ts";

/** CLIENT TRACKING and the related subcommands for client-side caching. */
export const trackingHandlers: Readonly<Record<string, LocalHandler>> = {
  "client|tracking": tracking,
  "client|trackinginfo": trackingInfo,
  "client|caching": caching,
  "client|getredir": ({ out, state }) => out.integer(state.tracker?.isOn ? state.tracker.redirect : -1),
};

interface Options {
  redirect: number;
  isBroadcast: boolean;
  optsIn: boolean;
  optsOut: boolean;
  noLoop: boolean;
  readonly prefixes: string[];
}

function tracking(client: ClientContext, args: Arguments): void {
  const { out, state, server } = client;
  const options = readOptions(client, args);
  if (typeof options === "string") {
    out.error(options);
    return;
  }
  if (args.is(2, "off")) {
    endTracking(client);
    out.ok();
    return;
  }
  state.tracker ??= new Tracker(client, (id) => server.clients.get(id));
  const { tracker } = state;
  const problem = args.is(2, "on") ? problemOf(tracker, options) : syntaxError;
  if (problem !== "") {
    out.error(problem);
    return;
  }
  const { prefixes, ...others } = options;
  Object.assign(tracker, others, { isOn: true, isBroken: false });
  if (options.isBroadcast) {
    // The empty prefix matches all keys.
    for (const name of prefixes.length === 0 ? [""] : prefixes) server.tracking.prefixes.join(name, tracker);
  }
  server.tracking.add(tracker);
  tracker.spansShards ||= options.isBroadcast && !state.hasClusterSemantics;
  const opening = tracker.spansShards ? server.tracking.feeds?.open() : undefined;
  if (opening !== undefined && client.mayAnswerLater) client.late.when(opening, () => out.ok());
  else out.ok();
}

/** Turns tracking off, for CLIENT TRACKING OFF, RESET or a disconnect. */
export function endTracking({ state, server }: Pick<ClientContext, "state" | "server">): void {
  if (state.tracker === undefined) return;
  server.tracking.remove(state.tracker);
  state.tracker.reset();
}

/** Parses the options after ON or OFF, or returns an error. */
function readOptions({ server }: ClientContext, args: Arguments): Options | string {
  const options: Options = {
    redirect: 0,
    isBroadcast: false,
    optsIn: false,
    optsOut: false,
    noLoop: false,
    prefixes: [],
  };
  for (let i = 3; i < args.count; i++) {
    const hasValue = i + 1 < args.count;
    if (args.is(i, "redirect") && hasValue) {
      if (options.redirect !== 0) return "ERR A client can only redirect to a single other client";
      const id = args.integer(++i);
      if (id === undefined) return notAnInteger;
      if (!server.clients.has(Number(id))) return "ERR The client ID you want redirect to does not exist";
      options.redirect = Number(id);
    } else if (args.is(i, "prefix") && hasValue) options.prefixes.push(args.text(++i));
    else if (args.is(i, "bcast")) options.isBroadcast = true;
    else if (args.is(i, "optin")) options.optsIn = true;
    else if (args.is(i, "optout")) options.optsOut = true;
    else if (args.is(i, "noloop")) options.noLoop = true;
    else return syntaxError;
  }
  return options;
}

/**
 * Returns the error if these options conflict with each other or with the client's current ones, otherwise
 * "".
 */
function problemOf(before: Tracker, { isBroadcast, optsIn, optsOut, prefixes }: Options): string {
  if (!isBroadcast && prefixes.length > 0) return "ERR PREFIX option requires BCAST mode to be enabled";
  if (before.isOn && before.isBroadcast !== isBroadcast) return cannotSwitch("BCAST mode on/off");
  if (isBroadcast && (optsIn || optsOut)) return "ERR OPTIN and OPTOUT are not compatible with BCAST";
  if (optsIn && optsOut) return "ERR You can't specify both OPTIN mode and OPTOUT mode";
  if ((optsIn && before.optsOut) || (optsOut && before.optsIn)) return cannotSwitch("OPTIN/OPTOUT mode");
  if (before.prefixes.size + prefixes.length > limits.trackedPrefixesMax)
    return `TOO_LARGE a client may track ${limits.trackedPrefixesMax} prefixes`;
  // A prefix longer than the maximum key length could never match.
  if (prefixes.some(({ length }) => length > limits.keyBytesMax))
    return `TOO_LARGE prefix exceeds the limit of ${limits.keyBytesMax} bytes`;
  return overlapOf([...before.prefixes.keys()].sort(), prefixes);
}

function cannotSwitch(what: string): string {
  return `ERR You can't switch ${what} before disabling tracking for this client, and then re-enabling it with a different mode.`;
}

/**
 * Returns the error if one prefix starts with another, which would invalidate some keys twice, otherwise "".
 */
function overlapOf(existing: readonly string[], added: readonly string[]): string {
  const overlapping = overlappingAmong([...added, ...existing]);
  for (const [i, name] of added.entries()) {
    if (!overlapping.has(i)) continue;
    const known = existing.find((other) => overlap(name, other));
    const what = known === undefined ? "another provided" : "an existing";
    const other = known ?? added.slice(i + 1).find((later) => overlap(name, later));
    if (other !== undefined)
      return `ERR Prefix '${name}' overlaps with ${what} prefix '${other}'. Prefixes for a single client must not overlap.`;
  }
  return "";
}

/**
 * Returns the indexes of the prefixes that overlap with another one. After sorting, each prefix is directly
 * followed by those that start with it.
 */
function overlappingAmong(prefixes: readonly string[]): Set<number> {
  const order = [...prefixes.keys()].sort((a, b) => (prefixes[a]! < prefixes[b]! ? -1 : 1));
  const overlapping = new Set<number>();
  let shortest = -1;
  for (const i of order) {
    if (shortest >= 0 && prefixes[i]!.startsWith(prefixes[shortest]!)) overlapping.add(shortest).add(i);
    else shortest = i;
  }
  return overlapping;
}

function overlap(one: string, other: string): boolean {
  return one.startsWith(other) || other.startsWith(one);
}

/** CLIENT CACHING YES | NO: whether the keys that the next command or transaction reads are tracked. */
function caching({ out, state: { tracker } }: ClientContext, args: Arguments): void {
  const isYes = args.is(2, "yes");
  if (!tracker?.isOn)
    out.error(
      "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled",
    );
  else if (!isYes && !args.is(2, "no")) out.error(syntaxError);
  else if (isYes ? tracker.optsIn : tracker.optsOut) {
    tracker.isNextChosen = true;
    out.ok();
  } else {
    const [word, mode] = isYes ? ["YES", "OPTIN"] : ["NO", "OPTOUT"];
    out.error(`ERR CLIENT CACHING ${word} is only valid when tracking is enabled in ${mode} mode.`);
  }
}

function trackingInfo({ out, state: { tracker } }: ClientContext): void {
  const flags = [
    tracker?.isOn ? "on" : "off",
    tracker?.isBroadcast ? "bcast" : "",
    tracker?.optsIn ? "optin" : "",
    tracker?.optsIn && tracker.isNextChosen ? "caching-yes" : "",
    tracker?.optsOut ? "optout" : "",
    tracker?.optsOut && tracker.isNextChosen ? "caching-no" : "",
    tracker?.noLoop ? "noloop" : "",
    tracker?.isBroken ? "broken_redirect" : "",
  ].filter((flag) => flag !== "");
  out.map(3);
  out.bulkText("flags");
  out.set(flags.length);
  for (const flag of flags) out.bulkText(flag);
  out.bulkText("redirect");
  out.integer(tracker?.isOn ? tracker.redirect : -1);
  const prefixes = [...(tracker?.prefixes.keys() ?? [])].sort();
  out.bulkText("prefixes");
  out.array(prefixes.length);
  for (const prefix of prefixes) out.bulkText(prefix);
}
