import { commandNamed } from "../../src/protocol/commands/table.ts";
import { lower } from "./conversation.ts";
import type { ReplyTree } from "./reply-tree.ts";

/** Whether the reference's reply and the subject's reply are equivalent although their bytes differ. */
export type Same = (
  a: ReplyTree,
  b: ReplyTree,
  args: readonly Buffer[],
  /** Names of all commands that the conversation has had so far. */
  said: ReadonlySet<string>,
) => boolean;

/** Two positive numbers that are close together, since the two servers were queried one after the other. */
export function near(distance: number): Same {
  return (a, b) => {
    const [left, right] = [Number(a.head), Number(b.head)];
    return a.kind === ":" && b.kind === ":" && left > 0 && right > 0 && Math.abs(left - right) <= distance;
  };
}

/** Like `near`, for timestamps before the threshold from which all deadlines are given as absolute times. */
export function nearBefore(distance: number, end: number): Same {
  const isNear = near(distance);
  return (a, b, args, said) => isNear(a, b, args, said) && Number(a.head) < end && Number(b.head) < end;
}

/** Redis counts keys that have expired and are not removed yet. */
export function atMost(a: ReplyTree, b: ReplyTree): boolean {
  return a.kind === ":" && b.kind === ":" && Number(b.head) <= Number(a.head);
}

/**
 * Redis stores an integer produced by INCRBYFLOAT as a string. In Redis, the target of a bit write is "raw"
 * even if the command did not change it.
 */
export function isSameEncoding(reference: string, subject: string, said: ReadonlySet<string>): boolean {
  if (reference === subject || (reference === "embstr" && subject === "int")) return true;
  // Here the encoding of a list or set depends only on its contents, and in Redis also on its history.
  if (subject === "listpack" && ["quicklist", "hashtable"].includes(reference)) return true;
  // In Redis, the longest embedded string also depends on the length of its key.
  if (reference === "raw" && subject === "embstr") return true;
  // SORT converts a small sorted set to the large encoding.
  if (reference === "skiplist" && subject === "listpack") return said.has("sort") || said.has("sort_ro");
  return reference === "raw" && (said.has("setbit") || said.has("bitfield"));
}

export const sameEncoding: Same = (a, b, _args, said) =>
  sameKind(a, b) && isSameEncoding(textOf(a), textOf(b), said);

/** Redis still sees an expired key that has not been removed yet. */
export function noError(a: ReplyTree, b: ReplyTree): boolean {
  return a.kind !== "-" && b.kind !== "-";
}

/** The same reply type, and not an error. A null is recognized by its length of -1. */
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

/** Replies that are equivalent apart from number formatting. Redis sometimes prints one digit more than necessary. */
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

/** Returns the shortest form of a number. Other text is returned unchanged. */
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

/** Command names in any order, restricted to the commands that both servers can have. */
export function sameNames(a: ReplyTree, b: ReplyTree): boolean {
  const [left, right] = [a, b].map(({ elements }) => elements.map(textOf).filter(isShared).sort().join());
  return sameKind(a, b) && left === right;
}

/** Whether both kvorum and a Redis without modules have the command. */
function isShared(fullName: string): boolean {
  const since = commandNamed(fullName)?.since;
  return (
    since !== undefined &&
    /^\d/.test(since) &&
    !/^(debug\||commandlog|json\.|bf\.|ft\.|client\|capa)/.test(fullName)
  );
}

/** Commands whose arity or flags differ from Redis 8.8 on purpose. compatibility.md gives the reasons. */
export const describedDifferently: RegExp =
  /^(hp?expire(at)?|[ps]?subscribe|wait(aof)?|migrate|delex|cluster\|.*|command\|getkeys.*)$/;

/** Fields of a command's description that are compared: tips and subcommands are not. */
const comparedFields: readonly number[] = [0, 1, 2, 3, 4, 5, 6, 8];

/** Descriptions of the requested commands or, without names, of all commands that both servers can have. */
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
  const name = textOf(info.elements[0]!);
  if (describedDifferently.test(name)) return name;
  return comparedFields.map((field) => unordered(info.elements[field]!)).join();
}

/** Renders a tree as text, with each level sorted and without the notes that Redis adds to some keys. */
function unordered({ kind, head, bytes, elements }: ReplyTree): string {
  if (elements.length === 0) return `${kind}${bytes === null ? head : bytes.toString("latin1")}`;
  const notes = elements.findIndex((element) => textOf(element) === "notes");
  const parts = notes < 0 ? elements : elements.toSpliced(notes, 2);
  return `${kind}(${parts.map(unordered).sort().join()})`;
}

/**
 * The server chooses the cursor and the keys, but a scan that goes from 0 to the end must return everything.
 */
export function sameScan(a: ReplyTree, b: ReplyTree, args: readonly Buffer[]): boolean {
  if (!sameKind(a, b) || a.elements.length !== 2 || b.elements.length !== 2) return false;
  const cursor = args[lower(args[0]) === "scan" ? 1 : 2]!;
  const isWhole = [cursor.toString(), textOf(a.elements[0]!), textOf(b.elements[0]!)].every((c) => c === "0");
  return (
    sameKind(a.elements[1]!, b.elements[1]!) && (!isWhole || sameElements(a.elements[1]!, b.elements[1]!))
  );
}

/**
 * Alternating names and values. Apart from known exceptions, the subject has no names that the reference
 * lacks.
 */
export function fewerFields(a: ReplyTree, b: ReplyTree): boolean {
  const [known, found] = [a, b].map(({ elements }) => elements.filter((_, i) => i % 2 === 0).map(textOf));
  return (
    sameKind(a, b) &&
    found!.length > 0 &&
    found!.every((name) => known!.includes(name) || otherSettings.includes(name))
  );
}

/** Settings that only kvorum has. */
const otherSettings: readonly string[] = ["clients-per-address", "login-timeout"];

/** The server's own name, release and the client's id differ. */
export function sameHello(a: ReplyTree, b: ReplyTree): boolean {
  if (!sameKind(a, b) || a.head !== b.head) return false;
  return a.elements.every((element, i) => {
    const field = i % 2 === 1 ? textOf(a.elements[i - 1]!) : "";
    return (
      ["server", "version", "id", "mode", "role", "modules"].includes(field) ||
      sameTree(element, b.elements[i]!)
    );
  });
}

export function sameTree(a: ReplyTree, b: ReplyTree): boolean {
  return (
    sameKind(a, b) &&
    textOf(a) === textOf(b) &&
    a.elements.every((element, i) => sameTree(element, b.elements[i]!))
  );
}

function textOf({ bytes, head }: ReplyTree): string {
  return bytes === null ? head : bytes.toString("latin1");
}
