import { assert } from "../../base/assert.ts";
import { type Arguments, lower } from "../arguments.ts";
import { toCommand } from "./command.ts";
import type { Command } from "./definition.ts";
import { commandDefinitions } from "./definitions.ts";
import { commandNamed } from "./named.ts";
import { resolvePrefixes } from "./prefixes.ts";

export { commandNamed };

/** All commands except subcommands, in definition order. */
export const topLevelCommands: readonly Command[] = commandDefinitions.map(({ name }) => commandNamed(name)!);

/** All commands by id. Subcommands follow their parents. */
export const commands: readonly Command[] = topLevelCommands.flatMap((top) => [top, ...top.children]);

/** The command that executes a transaction: EXEC. */
export const execCommand: Command = commands.find(({ insideMulti }) => insideMulti === "commit")!;

const slotCount = 1024;
const slots: readonly (Command | undefined)[] = buildSlots();

/**
 * Finds the command named by argument `at`, ignoring case. It runs for every request, so it allocates no
 * string.
 */
export function findCommand(args: Arguments, at = 0): Command | undefined {
  const { bytes } = args;
  const start = args.start[at]!;
  const end = args.end[at]!;
  let slot = nameHash(bytes, start, end);
  for (;;) {
    const command = slots[slot];
    if (command === undefined || args.is(at, command.name)) return command;
    slot = (slot + 1) & (slotCount - 1);
  }
}

/**
 * Finds the subcommand named by the argument after `at`, ignoring case. All prefixes are subcommands, so this is where
 * a request is resolved: the result is valid only for these arguments.
 */
export function findSubcommand(parent: Command, args: Arguments, at = 0): Command | undefined {
  const child = findChild(parent, args, at);
  return child?.prefix === undefined ? child : resolvePrefixes(child, args, at, findUnresolved);
}

/** Like `commandOf`, for arguments that may name no known command. */
export function findResolved(args: Arguments): Command | undefined {
  const command = findUnresolved(args, 0);
  return command && resolvePrefixes(command, args, 0, findUnresolved);
}

function findUnresolved(args: Arguments, at: number): Command | undefined {
  const top = findCommand(args, at);
  return top !== undefined && top.children.length > 0 && args.count > at + 1 ? findChild(top, args, at) : top;
}

function findChild(parent: Command, args: Arguments, at: number): Command | undefined {
  for (const child of parent.children) if (args.is(at + 1, child.name)) return child;
  return undefined;
}

/**
 * Returns the command or subcommand for arguments that were already validated: queued by MULTI, or read from
 * the log.
 */
export function commandOf(args: Arguments, at = 0): Command {
  const top = findCommand(args, at);
  const command =
    top !== undefined && top.children.length > 0 && args.count > at + 1 ? findSubcommand(top, args, at) : top;
  assert(command !== undefined, "a command that was queued or logged is known");
  return command;
}

/**
 * Returns the read variant of a command that writes only with an option that `args` lacks, such as SORT
 * without STORE. The read needs neither the log nor the disk. Other commands are returned unchanged.
 */
export function asRead(command: Command, args: Arguments): Command {
  const variant = readVariants[command.id];
  if (variant === undefined) return command;
  for (let i = -command.arity; i < args.count; i++)
    if (variant.storeOptions.some((word) => args.is(i, word))) return command;
  return variant.command;
}

/** Whether a command may block on a key: BLPOP, also when wrapped in SESSION ID, and XREAD with BLOCK. */
export function mayWait(command: Command, args: Arguments): boolean {
  return !command.isPlain && waitsByArguments(command, args);
}

function waitsByArguments({ waits, numbered, waitsWith }: Command, args: Arguments): boolean {
  if (!waits) return numbered?.waits === true;
  if (waitsWith === undefined) return true;
  // Search only the options, which end at STREAMS, because a stream could be named "block".
  for (let i = 1; i < args.count && !args.is(i, "streams"); i++) if (args.is(i, waitsWith)) return true;
  return false;
}

/** Returns a copy of a command that is routed as a read or as a write. */
export function routed(command: Command, route: "read" | "write"): Command {
  const resolution = command.inner === command ? undefined : command;
  return toCommand({ ...command, route }, command.id, command.fullName, command.children, resolution);
}

interface ReadVariant {
  readonly command: Command;
  readonly storeOptions: readonly string[];
}

const readVariants: readonly (ReadVariant | undefined)[] = commands.map((command) => {
  const { storeOptions = [], unknownKeys = [] } = command;
  const destinationKeywords = unknownKeys
    .map(([use, word]) => (use.startsWith("OW") && word) || "")
    .filter(Boolean);
  const words = [...storeOptions, ...destinationKeywords].map((word) => word.toLowerCase());
  if (words.length === 0) return undefined;
  return { command: routed(command, "read"), storeOptions: words };
});

/** Whether a command accepts `count` arguments, including its name. */
export function arityFits(command: Pick<Command, "arity">, count: number): boolean {
  return command.arity >= 0 ? count === command.arity : count >= -command.arity;
}

function buildSlots(): (Command | undefined)[] {
  const table = new Array<Command | undefined>(slotCount).fill(undefined);
  for (const command of topLevelCommands) {
    const name = Buffer.from(command.name, "latin1");
    let slot = nameHash(name, 0, name.length);
    while (table[slot] !== undefined) slot = (slot + 1) & (slotCount - 1);
    table[slot] = command;
  }
  return table;
}

/** Hashes a command's name. Needs no secret key, since clients cannot add names to the table. */
function nameHash(bytes: Buffer, start: number, end: number): number {
  let hash = end - start;
  for (let i = start; i < end; i++) hash = Math.imul(hash, 31) + lower(bytes[i]!);
  return (hash ^ (hash >>> 10)) & (slotCount - 1);
}
