import { Glob, patternTooLong } from "../../../base/glob.ts";
import { limits } from "../../../base/limits.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import { categoriesOf } from "../../../protocol/commands/categories.ts";
import type { Command } from "../../../protocol/commands/definition.ts";
import { type KeySpec, keyPositions, keySpecsOf } from "../../../protocol/commands/keys.ts";
import { originalName, type Renames } from "../../../protocol/commands/renames.ts";
import { arityFits, commandNamed, commands, topLevelCommands } from "../../../protocol/commands/table.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { syntaxError } from "../parsing.ts";
import { writeDocs, writeInfo, writeWords } from "./command-reply.ts";
import { modules } from "./modules.ts";

type Handler = (out: ReplyWriter, args: Arguments, renames?: Renames) => void;

/** COMMAND and its subcommands, which need only the command table. */
export const commandHandlers: Readonly<Record<string, Handler>> = {
  command: (out, _args, renames) => writeInfos(out, enabled(topLevelCommands, renames)),
  "command|count": (out, _args, renames) => out.integer(enabled(topLevelCommands, renames).length),
  "command|docs": commandDocs,
  "command|getkeys": commandGetKeys,
  "command|getkeysandflags": commandGetKeysAndFlags,
  "command|info": commandInfo,
  "command|list": commandList,
};

const writeInfoCached = cacheReplies(writeInfo);
const writeDocsCached = cacheReplies(writeDocs);

/**
 * Caches the output of `write` per command and protocol version, because many clients request all commands
 * when they connect.
 */
function cacheReplies(write: (out: ReplyWriter, command: Command) => void): typeof write {
  const cache = new Map<number, Buffer>();
  return (out, command) => {
    const key = command.id * 2 + (out.protocol - 2);
    let reply = cache.get(key);
    if (reply === undefined) {
      reply = draftReply(out.protocol, (draft) => write(draft, command));
      cache.set(key, reply);
    }
    out.raw(reply);
  };
}

function draftReply(protocol: number, write: (draft: ReplyWriter) => void): Buffer {
  const draft = new ReplyWriter();
  draft.protocol = protocol;
  write(draft);
  return Buffer.from(draft.buffer.subarray(0, draft.length));
}

/** The index of the first argument after the subcommand. */
const firstName = 2;

function commandInfo(out: ReplyWriter, args: Arguments, renames?: Renames): void {
  if (hasTooManyNames(out, args)) return;
  writeInfos(
    out,
    args.count === firstName ? enabled(topLevelCommands, renames) : namedCommands(args, renames),
  );
}

function writeInfos(out: ReplyWriter, list: readonly (Command | undefined)[]): void {
  out.array(list.length);
  for (const command of list) {
    if (command === undefined) out.null();
    else writeInfoCached(out, command);
  }
}

function commandDocs(out: ReplyWriter, args: Arguments, renames?: Renames): void {
  if (hasTooManyNames(out, args)) return;
  const found =
    args.count === firstName
      ? enabled(topLevelCommands, renames)
      : namedCommands(args, renames).filter((c) => c !== undefined);
  out.map(found.length);
  for (const command of found) writeDocsCached(out, command);
}

/** Omits the commands that `rename-command` has disabled. As in Redis, renamed ones are listed by their original names. */
function enabled(list: readonly Command[], renames: Renames | undefined): readonly Command[] {
  if (renames === undefined) return list;
  const renamed = new Set(renames.values());
  return list.filter(({ fullName }) => {
    const name = fullName.split("|")[0]!;
    return !renames.has(name) || renamed.has(name);
  });
}

function namedCommands(args: Arguments, renames: Renames = new Map()): (Command | undefined)[] {
  const found: (Command | undefined)[] = [];
  for (let i = firstName; i < args.count; i++)
    found.push(
      commandNamed(
        args
          .text(i)
          .toLowerCase()
          .replace(/^[^|]*/, (name) => originalName(renames, name)),
      ),
    );
  return found;
}

function hasTooManyNames(out: ReplyWriter, args: Arguments): boolean {
  if (args.count - firstName <= limits.commandNamesMax) return false;
  out.error(`TOO_LARGE at most ${limits.commandNamesMax} commands are described at once`);
  return true;
}

/** COMMAND LIST [FILTERBY MODULE name | ACLCAT category | PATTERN pattern]: lists subcommands too. */
function commandList(out: ReplyWriter, args: Arguments, renames?: Renames): void {
  const found = args.count === firstName ? commands : filteredCommands(args);
  if (typeof found === "string") {
    out.error(found);
    return;
  }
  const listed = enabled(found, renames);
  out.array(listed.length);
  for (const { fullName } of listed) out.bulkText(fullName);
}

/** The commands that match the filter of COMMAND LIST, or an error. */
function filteredCommands(args: Arguments): readonly Command[] | string {
  if (args.count !== 5 || !args.is(2, "filterby")) return syntaxError;
  if (args.lengthOf(4) > limits.patternBytesMax) return patternTooLong;
  const wanted = args.text(4).toLowerCase();
  if (args.is(3, "module")) {
    const module = modules.find(({ name }) => name === args.text(4));
    return commands.filter(({ group }) => group === module?.group);
  }
  if (args.is(3, "aclcat")) return commands.filter((command) => categoriesOf(command).includes(wanted));
  if (!args.is(3, "pattern")) return syntaxError;
  const glob = new Glob(Buffer.from(wanted, "latin1"));
  return commands.filter(({ fullName }) => {
    return glob.matches(Buffer.from(fullName, "latin1"), 0, fullName.length);
  });
}

function commandGetKeys(out: ReplyWriter, args: Arguments, renames?: Renames): void {
  writeKeys(out, args, false, renames);
}

function commandGetKeysAndFlags(out: ReplyWriter, args: Arguments, renames?: Renames): void {
  writeKeys(out, args, true, renames);
}

/** Writes the keys of the command given after COMMAND GETKEYS. */
function writeKeys(
  out: ReplyWriter,
  args: Arguments,
  withFlags: boolean,
  renames: Renames = new Map(),
): void {
  const { wrappedCommandAt = 0 } = innerCommand(args, firstName, renames) ?? {};
  const first = firstName + (args.count > firstName + wrappedCommandAt ? wrappedCommandAt : 0);
  const command = innerCommand(args, first, renames);
  const specs = keySpecsIn(command, args.count - first);
  if (typeof specs === "string") {
    out.error(specs);
    return;
  }
  const found = specs.map((spec) => keyPositions(spec, args, first)).filter((keys) => keys !== undefined);
  if (found.length < specs.length) {
    // A script may have no keys, so Redis also returns an empty list if it cannot determine them.
    if (command!.flags.includes("no_mandatory_keys")) out.array(0);
    else out.error("ERR Invalid arguments specified for command");
    return;
  }
  out.array(found.reduce((sum, positions) => sum + positions.length, 0));
  found.forEach((positions, i) => {
    const keyFlags = (command!.keyUseByOptions?.(args, first) ?? specs[i]!.use).split(" ");
    const use = draftReply(out.protocol, (draft) => writeWords(draft, keyFlags));
    for (const position of positions) {
      const at = first + position;
      if (withFlags) out.array(2);
      out.bulk(args.bytes, args.start[at]!, args.end[at]!);
      if (withFlags) out.raw(use);
    }
  });
}

/** Key specifications of a command that is called with `count` arguments, or an error. */
function keySpecsIn(command: Command | undefined, count: number): readonly KeySpec[] | string {
  if (command === undefined) return "ERR Invalid command specified";
  const specs = keySpecsOf(command).filter(({ use }) => use !== "not_key");
  if (specs.length === 0) return "ERR The command has no key arguments";
  if (arityFits(command, count)) return specs;
  return "ERR Invalid number of arguments specified for command";
}

function innerCommand(args: Arguments, first: number, renames: Renames): Command | undefined {
  const top = commandNamed(originalName(renames, args.text(first).toLowerCase()));
  if (top === undefined || top.children.length === 0 || args.count === first + 1) return top;
  return top.children.find((child) => args.is(first + 1, child.name));
}
