import { Chance } from "../support/chance.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { nameOf, quoted, type Step, step, type Word } from "./conversation.ts";
import { near, nearBefore, type Same } from "./equivalence.ts";
import type { ReplyTree } from "./reply-tree.ts";
import { messagesOf } from "./subscribers.ts";
import { System } from "./system.ts";
import { type Maker, Words } from "./words.ts";

/** Related commands, and the queries that show their effects. */
export interface Family {
  readonly makers: readonly Maker[];
  readonly questions: readonly (readonly Word[])[];
}

const commands = 400;
/** Each batch has its own timeout, which a small one meets even on a busy machine. */
const stepsPerBatch = 100;

/**
 * A relative time starts when its command arrives. Absolute times, which are after the year 2090, must be
 * equal.
 */
const sameTimes: Readonly<Record<string, Same>> = {
  httl: near(5),
  hpttl: near(5_000),
  hexpiretime: nearBefore(5, 3_786_912_000),
  hpexpiretime: nearBefore(5_000, 3_786_912_000_000),
};

/**
 * Sends random commands to the servers at both ports. Compares each reply, the keyspace events and the
 * results of the queries. Returns the difference, or undefined if there is none.
 */
export async function compareWithRedis8(
  reference: number,
  subject: number,
  { makers, questions }: Family,
  seed: number,
): Promise<string | undefined> {
  const words = new Words(new Chance(seed));
  const protocol = 2 + (seed % 2);
  using theirs = await open(reference, protocol);
  using ours = await open(subject, protocol);
  const turns = Array.from({ length: commands }, () => {
    const { name, make } = words.chance.pickWeighted(makers);
    return [[name, ...make(words)], ...questions, ["PUBLISH", "end", "of turn"]].map((each) => step(...each));
  });
  const [expected, found] = await Promise.all([theirs.ask(turns.flat()), ours.ask(turns.flat())]);
  for (const [turn, steps] of turns.entries()) {
    const report = (what: string, a: string, b: string): string => {
      const said = turns.slice(0, turn + 1).map(([command]) => showStep(command!));
      return [...said, `# ${what}`, `Redis:  ${a}`, `kvorum: ${b}`].join("\n");
    };
    for (const [i, each] of steps.entries()) {
      const at = turn * steps.length + i;
      const [a, b] = [expected.replies[at]!, found.replies[at]!];
      if (!isSame(each, a, b)) return report(showStep(each), showReply(a), showReply(b));
    }
    const [a, b] = [expected.events[turn]!, found.events[turn]!];
    if (a !== b) return report("events", a, b);
  }
  return undefined;
}

interface Side extends Disposable {
  ask(
    steps: readonly Step[],
  ): Promise<{ readonly replies: readonly ReplyTree[]; readonly events: readonly string[] }>;
}

async function open(port: number, protocol: number): Promise<Side> {
  const system = new System(`the server at port ${port}`, [{ host: "127.0.0.1", port }]);
  await system.askAll(0, [
    step("FLUSHALL"),
    step("SET", "text", "of another type"),
    step("CONFIG", "SET", "notify-keyspace-events", "KA"),
    step("HELLO", protocol),
  ]);
  const subscriber = await RawClient.connect(port);
  await subscriber.call("PSUBSCRIBE", "*");
  return {
    async ask(steps) {
      const replies: ReplyTree[] = [];
      for (let from = 0; from < steps.length; from += stepsPerBatch)
        replies.push(...(await system.askAll(0, steps.slice(from, from + stepsPerBatch))));
      return { replies, events: (await messagesOf(subscriber)).join(" ").split("pmessage,*,end,of turn") };
    },
    [Symbol.dispose]() {
      system.close();
      subscriber[Symbol.dispose]();
    },
  };
}

function isSame({ args }: Step, a: ReplyTree, b: ReplyTree): boolean {
  if (["xpending", "xreadgroup"].includes(nameOf(args))) return isSameButIdle(a, b);
  const same = sameTimes[nameOf(args)];
  if (same === undefined || a.kind !== "*" || b.kind !== "*" || a.head !== b.head) return isIdentical(a, b);
  return a.elements.every(
    (time, i) => isIdentical(time, b.elements[i]!) || same(time, b.elements[i]!, args, new Set()),
  );
}

/**
 * Compares replies that list entries as four elements, of which the third is an idle time. Two idle times
 * count as equal if they are less than ten minutes apart and have the same sign.
 */
function isSameButIdle(a: ReplyTree, b: ReplyTree): boolean {
  if (a.elements.length === 0 || a.kind !== b.kind || a.head !== b.head) return isIdentical(a, b);
  return a.elements.every((element, i) => {
    const other = b.elements[i]!;
    if (a.elements.length !== 4 || i !== 2 || element.kind !== ":") return isSameButIdle(element, other);
    const [one, two] = [Number(element.head), Number(other.head)];
    return one < 0 === two < 0 && Math.abs(one - two) < 600_000;
  });
}

/** Like `isDeepStrictEqual`, which would take longer than the servers need to reply. */
function isIdentical(a: ReplyTree, b: ReplyTree): boolean {
  if (a.kind !== b.kind || a.head !== b.head || a.elements.length !== b.elements.length) return false;
  const hasSameBytes = a.bytes === null || b.bytes === null ? a.bytes === b.bytes : a.bytes.equals(b.bytes);
  return hasSameBytes && a.elements.every((element, i) => isIdentical(element, b.elements[i]!));
}

function showStep({ args }: Step): string {
  return args.map(quoted).join(" ");
}

function showReply({ kind, head, bytes, elements }: ReplyTree): string {
  return bytes === null ? [kind + head, ...elements.map(showReply)].join(" ") : quoted(bytes);
}
