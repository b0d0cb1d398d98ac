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
  module: "d",
  silent: undefined,
};

/**
 * Events that are not tied to a command, with their class letters. Commands declare their own events when
 * they are registered.
 */
const otherEvents: readonly (readonly [name: string, letter: string])[] = [
  ["expired", "x"],
  ["hexpired", "h"],
  ["new", "n"],
  ["overwritten", "o"],
  ["type_changed", "c"],
  ["keymiss", "m"],
];

const letterByEvent: ReadonlyMap<string, string | undefined> = new Map([
  ...commandEvents.map(([eventClass, name]) => [name, letterByClass[eventClass]] as const),
  ...otherEvents,
]);

/**
 * Returns the `notify-keyspace-events` letter that enables an event, or undefined if it is never published.
 */
export function classOf(event: string): string | undefined {
  return letterByEvent.get(event);
}

/** The events of commands that replace a whole value, such as SET and SUNIONSTORE, with the type that each stores. */
export const storedTypeByEvent: ReadonlyMap<string, string> = new Map(
  commandEvents
    .filter(([, name]) => name === "set" || (name.endsWith("store") && name !== "restore"))
    .map(([type, name]) => [name, type]),
);
