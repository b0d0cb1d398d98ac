import { commandEvents } from "../engine/commands/index.ts";
import type { EventClass } from "../engine/executor/engine-command.ts";

/** The letter in `notify-keyspace-events` that enables each event class. */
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
