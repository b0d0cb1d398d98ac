import { Glob, patternTooLong } from "../../base/glob.ts";
import { limits } from "../../base/limits.ts";
import { allocateString, budget, Exhausted, spend } from "../../lua/budget.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { ReplyWriter } from "../../protocol/reply-writer.ts";
import { stepsPerElement, stepsPerKey, stepsPerMessage, stepsPerPatternStep } from "../costs.ts";
import { PatternIndex } from "../state/scripts/pattern-index.ts";
import type { SubscriberCounts, TopicKind } from "../state/scripts/subscriber-counts.ts";
import type { State } from "../state/state.ts";

interface ScriptCall {
  readonly state: State;
  readonly args: Arguments;
  readonly out: ReplyWriter;
}

/** The subcommands of PUBSUB in scripts, by full name. */
export const pubsubQueries: ReadonlyMap<string, (call: ScriptCall) => void> = new Map([
  ["pubsub|numsub", (call: ScriptCall) => countSubscribers(call, "channel")],
  ["pubsub|shardnumsub", (call: ScriptCall) => countSubscribers(call, "shard")],
  ["pubsub|channels", (call: ScriptCall) => listChannels(call, "channel")],
  ["pubsub|shardchannels", (call: ScriptCall) => listChannels(call, "shard")],
  ["pubsub|numpat", ({ state, out }: ScriptCall) => out.integer(namesOf(state, "pattern").length)],
]);

/** PUBLISH and SPUBLISH in a script. The message is sent when the script commits. */
export function publish({ state, args, out }: ScriptCall, kind: "channel" | "shard"): void {
  spend(stepsPerMessage);
  // A queued message has three times as many objects as a changed key.
  if (!state.budget.charge(stepsPerMessage + 2 * args.to) || !state.budget.chargeMemory(2 * args.to, 3))
    throw new Exhausted();
  const channel = args.copyOf(1);
  state.changes.messages.add({ kind, channel, message: args.copyOf(2) });
  out.integer(state.rules.subscribersInScripts ? receiversOf(countsOf(state), kind, channel) : 0);
}

function countsOf({ subscribers, isInTransaction }: State): SubscriberCounts {
  return (subscribers.hasLog && isInTransaction ? subscribers.selected : subscribers.live) ?? noSubscribers;
}

const noSubscribers: SubscriberCounts = { patterns: new PatternIndex(), countOf: () => 0, names: () => [] };

/** Members visit the patterns in different orders, so only the sums of counts and steps may have an effect. */
function receiversOf(counts: SubscriberCounts, kind: "channel" | "shard", channel: Buffer): number {
  const name = channel.toString("latin1");
  let receivers = counts.countOf(kind, name);
  if (kind === "shard") return receivers;
  let steps = counts.patterns.lookups * stepsPerElement;
  counts.patterns.forEachCandidate(name, ({ glob, topic }) => {
    if (matches(glob, channel)) receivers += topic.count;
    steps += stepsPerElement + glob.steps * stepsPerPatternStep;
    if (steps > budget.steps) throw new Exhausted();
  });
  spend(steps);
  return receivers;
}

/** Leaves the cost in `glob.steps`. Unlike in KEYS, `*` does not match the empty name. */
function matches(glob: Glob, channel: Buffer): boolean {
  glob.steps = 0;
  if (glob.isAll) return channel.length > 0;
  return glob.matches(channel, 0, channel.length, limits.channelGlobExtraStepsMax);
}

function countSubscribers({ state, args, out }: ScriptCall, kind: TopicKind): void {
  spend(args.count * stepsPerKey);
  out.array(2 * (args.count - 2));
  for (let i = 2; i < args.count; i++) {
    out.bulk(args.bytes, args.start[i]!, args.end[i]!);
    out.integer(countsOf(state).countOf(kind, args.text(i)));
  }
}

function listChannels({ state, args, out }: ScriptCall, kind: TopicKind): void {
  if (args.count > 3) out.error("ERR Wrong number of args calling Redis command from script");
  else if (args.count === 3 && args.lengthOf(2) > limits.patternBytesMax) out.error(patternTooLong);
  else {
    const names = namesOf(state, kind, args.count === 3 ? new Glob(args.copyOf(2)) : undefined);
    out.array(names.length);
    for (const name of names) out.bulkText(name);
  }
}

function namesOf(state: State, kind: TopicKind, glob?: Glob): string[] {
  const names: string[] = [];
  for (const name of countsOf(state).names(kind)) {
    if (glob === undefined || matches(glob, Buffer.from(name, "latin1"))) {
      allocateString(name.length);
      names.push(name);
    }
    spend(2 * stepsPerKey + name.length + (glob?.steps ?? 0) * stepsPerPatternStep);
  }
  return names;
}
