import { commandNamed } from "../../src/protocol/commands/table.ts";
import { lower } from "./conversation.ts";
import type { ReplyTree } from "./reply-tree.ts";

/** Whether two replies, the reference's and the subject's, that are not the same bytes are as good as the same. */
export type Same = (
  a: ReplyTree,
  b: ReplyTree,
  args: readonly Buffer[],
  /** Names of all commands that the conversation has had so far. */
  said: ReadonlySet<string>,
) => boolean;

/** Two numbers above zero that do not lie far apart: the two servers were asked one after the other. */
export function near(distance: number): Same {
  return (a, b) => {
    const [left, right] = [Number(a.head), Number(b.head)];
    return a.kind === ":" && b.kind === ":" && left > 0 && right > 0 && Math.abs(left - right) <= distance;
  };
}

/** As near, for points in time before the one from which on all are given as such. */
export function nearBefore(distance: number, end: number): Same {
  const isNear = near(distance);
  return (a, b, args, said) => isNear(a, b, args, said) && Number(a.head) < end && Number(b.head) < end;
}

/** Redis counts keys that have expired and are not removed yet. */
export function atMost(a: ReplyTree, b: ReplyTree): boolean {
  return a.kind === ":" && b.kind === ":" && Number(b.head) <= Number(a.head);
}

/**
 * A whole number that INCRBYFLOAT has left is text in Redis. A value that a command of bits wanted to change is "raw" in Redis,
 * even if the command left it as it was.
 */
export function isSameEncoding(reference: string, subject: string, said: ReadonlySet<string>): boolean {
  if (reference === subject || (reference === "embstr" && subject === "int")) return true;
  // SORT leaves a small sorted set in the large form.
  if (reference === "skiplist" && subject === "listpack") return said.has("sort") || said.has("sort_ro");
  return reference === "raw" && (said.has("setbit") || said.has("bitfield"));
}

export const sameEncoding: Same = (a, b, _args, said) => {
  const [reference, subject] = [textOf(a), textOf(b)];
  // Of a list, or of a set: Redis 7.0 has no packs for them, which 7.2 has. In the end state.ts looks at the types, too.
  const isPack = subject === "listpack" && ["quicklist", "hashtable"].includes(reference);
  return sameKind(a, b) && (isPack || isSameEncoding(reference, subject, said));
};

/** Two errors that begin in the same way, and go on in the words of two releases. */
export function bothRefuse(beginning: string): Same {
  return (a, b) => [a, b].every(({ kind, head }) => kind === "-" && head.startsWith(beginning));
}

export function tooLarge(_a: ReplyTree, b: ReplyTree): boolean {
  return b.kind === "-" && b.head.startsWith("TOO_LARGE LCS");
}

/** Redis still sees a key that has expired where nothing has removed it yet. */
export function noError(a: ReplyTree, b: ReplyTree): boolean {
  return a.kind !== "-" && b.kind !== "-";
}

/** The same kind of reply, and no error. A null stands out by its length of -1. */
export function sameKind(a: ReplyTree, b: ReplyTree): boolean {
  return a.kind === b.kind && a.kind !== "-" && (a.head === "-1") === (b.head === "-1");
}

export function sameShape(a: ReplyTree, b: ReplyTree): boolean {
  if (!sameKind(a, b) || a.elements.length !== b.elements.length) return false;
  return a.elements.every((element, i) => sameShape(element, b.elements[i]!));
}

export function sameElements(a: ReplyTree, b: ReplyTree): boolean {
  if (!sameShape(a, b)) return false;
  const [left, right] = [a, b].map(({ elements }) => elements.map(textOf).sort().join("\n"));
  return left === right;
}

/**
 * Replies that are the same, or as good as that, where numbers may be written in different ways: Redis 7.0 writes scores with
 * 17 digits, and Redis 7.2 as short as it can.
 */
export function withNumbers(same: Same): Same {
  return (a, b, ...rest) => same(withShortNumbers(a), withShortNumbers(b), ...rest);
}

function withShortNumbers(tree: ReplyTree): ReplyTree {
  const { kind, head, bytes, elements } = tree;
  if (elements.length > 0) return { ...tree, elements: elements.map(withShortNumbers) };
  if (bytes === null) return kind === "," ? { ...tree, head: shortNumber(head) } : tree;
  const text = shortNumber(bytes.toString("latin1"));
  return { ...tree, head: String(text.length), bytes: Buffer.from(text, "latin1") };
}

/** The shortest way to write a number; any other text as it is. */
export function shortNumber(text: string): string {
  return /^-?\d+(\.\d+)?(e[+-]\d+)?$/.test(text) ? String(Number(text)) : text;
}

/** Fields with their values, in any order. */
export function samePairs(a: ReplyTree, b: ReplyTree): boolean {
  if (!sameShape(a, b)) return false;
  const [left, right] = [a, b].map(({ elements }) =>
    elements.flatMap((field, i) => (i % 2 === 0 ? [`${textOf(field)} ${textOf(elements[i + 1]!)}`] : [])),
  );
  return left!.sort().join("\n") === right!.sort().join("\n");
}

/** Pending entries: their ids, consumers and numbers of deliveries. Idle times depend on clocks. */
export function samePending(a: ReplyTree, b: ReplyTree): boolean {
  const [left, right] = [a, b].map(({ elements }) =>
    elements.map(({ elements: [id, consumer, , count] }) =>
      [id, consumer, count].map((part) => part && textOf(part)),
    ),
  );
  return sameShape(a, b) && left!.join("\n") === right!.join("\n");
}

/** Names in any order, of the commands that both can have. */
export function sameNames(a: ReplyTree, b: ReplyTree): boolean {
  const [left, right] = [a, b].map(({ elements }) => elements.map(textOf).filter(isShared).sort().join());
  return sameKind(a, b) && left === right;
}

/** Whether both kvorum and Redis 7.0 have the command. */
function isShared(fullName: string): boolean {
  const since = commandNamed(fullName)?.since;
  return since !== undefined && since !== "kvorum" && since < "7.1" && !fullName.startsWith("debug|");
}

/** The arity of these has changed since Redis 7.0. */
const laterArity = ["zrank", "zrevrank"];
const arityField = 1;

/** Fields of a command's description that are compared: tips and subcommands are not. */
const comparedFields: readonly number[] = [0, 1, 2, 3, 4, 5, 6, 8];

/** Descriptions of the commands that were asked for; without names, of all that both can have. */
export function sameInfo(a: ReplyTree, b: ReplyTree, args: readonly Buffer[]): boolean {
  const isWhole = args.length < 3;
  const [left, right] = [a, b].map(({ elements }) => {
    const infos = elements.filter((info) => !isWhole || isShared(textOf(info.elements[0]!))).map(infoOf);
    return (isWhole ? infos.sort() : infos).join("\n");
  });
  return sameKind(a, b) && left === right;
}

function infoOf(info: ReplyTree): string {
  if (info.elements.length === 0) return unordered(info);
  const isLater = laterArity.includes(textOf(info.elements[0]!));
  const fields = comparedFields.filter((field) => !isLater || field !== arityField);
  return fields.map((field) => unordered(info.elements[field]!)).join();
}

/** A tree as text: the parts of each level in one order, and without the notes that Redis adds to some keys. */
function unordered({ kind, head, bytes, elements }: ReplyTree): string {
  if (elements.length === 0) return `${kind}${bytes === null ? head : bytes.toString("latin1")}`;
  const notes = elements.findIndex((element) => textOf(element) === "notes");
  const parts = notes < 0 ? elements : elements.toSpliced(notes, 2);
  return `${kind}(${parts.map(unordered).sort().join()})`;
}

/** A cursor and keys of the server's own choice; but what is found from 0 to the end is everything. */
export function sameScan(a: ReplyTree, b: ReplyTree, args: readonly Buffer[]): boolean {
  if (!sameKind(a, b) || a.elements.length !== 2 || b.elements.length !== 2) return false;
  const cursor = args[lower(args[0]) === "scan" ? 1 : 2]!;
  const isWhole = [cursor.toString(), textOf(a.elements[0]!), textOf(b.elements[0]!)].every((c) => c === "0");
  return (
    sameKind(a.elements[1]!, b.elements[1]!) && (!isWhole || sameElements(a.elements[1]!, b.elements[1]!))
  );
}

/** Names and values in turn: the subject has no names that the reference does not have, but for some that are known. */
export function fewerFields(a: ReplyTree, b: ReplyTree): boolean {
  const [known, found] = [a, b].map(({ elements }) => elements.filter((_, i) => i % 2 === 0).map(textOf));
  return (
    sameKind(a, b) &&
    found!.length > 0 &&
    found!.every((name) => known!.includes(name) || otherSettings.includes(name))
  );
}

/** Settings of Redis 7.2, and of kvorum alone. */
const otherSettings: readonly string[] = [
  ...["set-max-listpack-entries", "set-max-listpack-value"],
  ...["clients-per-address", "login-timeout"],
];

/** The server's own name, release and the client's id differ. */
export function sameHello(a: ReplyTree, b: ReplyTree): boolean {
  if (!sameShape(a, b)) return false;
  return a.elements.every((element, i) => {
    const field = i % 2 === 1 ? textOf(a.elements[i - 1]!) : "";
    return ["server", "version", "id", "mode", "role"].includes(field) || sameTree(element, b.elements[i]!);
  });
}

export function sameTree(a: ReplyTree, b: ReplyTree): boolean {
  return sameShape(a, b) && textOf(a) === textOf(b);
}

function textOf({ bytes, head }: ReplyTree): string {
  return bytes === null ? head : bytes.toString("latin1");
}
