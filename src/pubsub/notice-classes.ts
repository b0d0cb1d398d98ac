import { commandEvents } from "../engine/commands/index.ts";
import type { EventClass } from "../engine/executor/engine-command.ts";

/**
 * The letters of `notify-keyspace-events`, in the order in which Redis shows them. K and E select the channels `__keyspace@0__:key`
 * and `__keyevent@0__:event`. The class d is for modules, which kvorum does not have.
 */
const allLetters = "g$lshzxetdnKEm";

const letterByClass: Readonly<Record<EventClass, string | undefined>> = {
  generic: "g",
  string: "$",
  list: "l",
  set: "s",
  hash: "h",
  zset: "z",
  expired: "x",
  evicted: "e",
  stream: "t",
  silent: undefined,
};

/** The events that no command causes. Commands state theirs in their registration. */
const otherEvents: readonly (readonly [name: string, letter: string])[] = [
  ["expired", "x"],
  ["hexpired", "h"],
  ["new", "n"],
  ["keymiss", "m"],
];

const letterByEvent: ReadonlyMap<string, string | undefined> = new Map([
  ...commandEvents.map(([eventClass, name]) => [name, letterByClass[eventClass]] as const),
  ...otherEvents,
]);

/** The letter of an event's class, or undefined if subscribers are not notified of it. */
export function classOf(event: string): string | undefined {
  return letterByEvent.get(event);
}

/** What the letter A stands for. */
const all = "g$lshzxetd";

/** Reads the classes that a user has set; undefined if a letter is unknown. */
export function readClasses(text: string): ReadonlySet<string> | undefined {
  const letters = [...text.replaceAll("A", all)];
  return letters.every((letter) => allLetters.includes(letter)) ? new Set(letters) : undefined;
}

/** The classes as CONFIG GET shows them. As in Redis, A hides the letter n. */
export function showClasses(classes: ReadonlySet<string>): string {
  const isAll = [...all].every((letter) => classes.has(letter));
  const shown = [...allLetters].filter((letter) => classes.has(letter));
  if (!isAll) return shown.join("");
  return `A${shown.filter((letter) => letter !== "n" && !all.includes(letter)).join("")}`;
}

export const unknownClass = "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.";
