import type { Int64 } from "../../../base/int64.ts";
import { StreamId } from "../../../base/stream-id.ts";
import { stepsPerChange } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { Span } from "../../storage/trees/item.ts";
import { Consumer } from "../../structures/streams/consumer.ts";
import { Group, unknown } from "../../structures/streams/group.ts";
import { removeConsumer, removeGroup } from "../../structures/streams/removal.ts";
import { Stream } from "../../structures/streams/stream.ts";
import { readArgument, readInteger } from "../shared/arguments.ts";
import { openToWrite } from "../shared/lookup.ts";
import { readEnd, readId } from "./arguments.ts";
import { dropUndelivered } from "./undelivered.ts";

/** XGROUP, which manages consumer groups and their consumers. */
export const streamGroupCommands: EngineCommands = {
  "xgroup|create": { run: create, since: 7, allocates: "elements", event: ["stream", "xgroup-create"] },
  "xgroup|setid": { run: setId, since: 7, allocates: "elements", event: ["stream", "xgroup-setid"] },
  "xgroup|destroy": { run: destroy, since: 7, allocates: "elements", event: ["stream", "xgroup-destroy"] },
  "xgroup|createconsumer": {
    run: createConsumer,
    since: 7,
    allocates: "elements",
    event: ["stream", "xgroup-createconsumer"],
  },
  "xgroup|delconsumer": {
    run: deleteConsumer,
    since: 7,
    allocates: "result",
    event: ["stream", "xgroup-delconsumer"],
  },
};

const stream = new Stream();
const group = new Group();
const consumer = new Consumer();
const name = new Span();
const consumerName = new Span();
const id = new StreamId();

/** The options of XGROUP CREATE and SETID. */
const options = { makesStream: false, entriesRead: unknown as Int64 };

function create(x: Execution): void {
  if (!readOptions(x, true) || !openStream(x, options.makesStream) || !readStart(x, true)) return;
  if (group.find(stream, name)) {
    x.out.error("BUSYGROUP Consumer Group name already exists");
    return;
  }
  stream.touch();
  group.add(stream, name, id, options.entriesRead);
  stream.save();
  x.out.ok();
}

function setId(x: Execution): void {
  if (!readOptions(x, false) || !openGroup(x) || !readStart(x, false)) return;
  stream.touch();
  dropUndelivered(x, stream, group);
  group.lastId.assign(id);
  group.setEntriesRead(stream, options.entriesRead);
  group.write(stream, name);
  stream.save();
  x.out.ok();
}

function destroy(x: Execution): void {
  if (!openStream(x, false)) return;
  const groupExists = group.find(stream, name);
  if (groupExists) {
    stream.touch();
    x.work += removeGroup(stream, group, name) * stepsPerChange;
    stream.save();
    stream.wakeWaiters();
  }
  x.out.integer(groupExists ? 1 : 0);
}

function createConsumer(x: Execution): void {
  if (!openGroup(x)) return;
  const isNew = !consumer.find(stream, group.number, readArgument(x, 4, consumerName));
  if (isNew) {
    stream.touch();
    consumer.add(stream, group.number, consumerName, x.now);
    stream.save();
  }
  x.out.integer(isNew ? 1 : 0);
}

function deleteConsumer(x: Execution): void {
  if (!openGroup(x)) return;
  let pending = 0;
  if (consumer.find(stream, group.number, readArgument(x, 4, consumerName))) {
    stream.touch();
    pending = removeConsumer(stream, group, consumer, consumerName);
    x.work += pending * stepsPerChange;
    stream.save();
  }
  x.out.integer(pending);
}

/**
 * Reads the options after the ID: MKSTREAM and ENTRIESREAD. Replies with an error and returns false on
 * invalid input.
 */
function readOptions(x: Execution, isCreation: boolean): boolean {
  const { args } = x;
  options.makesStream = false;
  options.entriesRead = unknown;
  for (let i = 5; i < args.count; i++) {
    if (isCreation && args.is(i, "mkstream")) options.makesStream = true;
    else if (i + 1 < args.count && args.is(i, "entriesread")) {
      const read = readInteger(x, ++i);
      if (read === undefined) return false;
      if (read < 0 && read !== unknown) {
        x.out.error("ERR value for ENTRIESREAD must be positive or -1");
        return false;
      }
      options.entriesRead = read;
    } else return refuseSyntax(x);
  }
  return true;
}

/**
 * Opens the stream of XGROUP and reads the group name. Replies with an error and returns false if the key
 * holds another type, or is missing and `mayBeAbsent` is false.
 */
function openStream(x: Execution, mayBeAbsent: boolean): boolean {
  readArgument(x, 3, name);
  if (!openToWrite(x, stream, 2)) return false;
  if (stream.exists || mayBeAbsent) return true;
  x.out.error(
    "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM " +
      "option to create an empty stream automatically.",
  );
  return false;
}

function openGroup(x: Execution): boolean {
  if (!openStream(x, false)) return false;
  if (group.find(stream, name)) return true;
  x.out.error(noGroupOf(x, 3, 2));
  return false;
}

/** Returns the NOGROUP error message. `group` and `key` are argument indexes. */
export function noGroupOf({ args }: Execution, group: number, key: number): string {
  return `NOGROUP No such consumer group '${args.quoted(group)}' for key name '${args.quoted(key)}'`;
}

/**
 * Reads the group's last delivered ID into `id`. Replies with an error and returns false on invalid input.
 */
function readStart(x: Execution, isCreation: boolean): boolean {
  const { args } = x;
  const countMax = isCreation ? 8 : 7;
  if (args.count > countMax || (!isCreation && args.count === 6)) return refuseSyntax(x);
  if (args.is(4, "$")) {
    id.assign(stream.metadata.lastId);
    return true;
  }
  if (!isCreation && (args.is(4, "-") || args.is(4, "+"))) return readEnd(x, 4, id, "start");
  return readId(x, 4, id);
}

/** Replies with the Redis error for invalid subcommand arguments, and returns false. */
export function refuseSyntax({ args, out }: Execution): false {
  const [name, subcommand] = [args.text(0).toUpperCase(), args.quoted(1).slice(0, 128)];
  out.error(`ERR unknown subcommand or wrong number of arguments for '${subcommand}'. Try ${name} HELP.`);
  return false;
}
