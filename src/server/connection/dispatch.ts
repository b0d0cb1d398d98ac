import { limits } from "../../base/limits.ts";
import { requestWork } from "../../engine/executor/work.ts";
import { overMaxmemory } from "../../engine/scripts/script-client.ts";
import { denialOf } from "../../engine/state/users/rights.ts";
import { Arguments } from "../../protocol/arguments.ts";
import { mayBeNumbered } from "../../protocol/commands/families/session.ts";
import { keyPositions, keySpecsOf } from "../../protocol/commands/keys.ts";
import type { Command } from "../../protocol/commands/row.ts";
import {
  arityFits,
  asRead,
  commandOf,
  committing,
  findCommand,
  findSubcommand,
} from "../../protocol/commands/table.ts";
import type { Trouble } from "../../replica/contract.ts";
import { isSeenByOthers } from "../pause.ts";
import type { Server } from "../server.ts";
import type { ClientState, Transaction } from "./client-state.ts";
import type { Connection } from "./connection.ts";
import { refusalOfSession, withSessionOwner } from "./own-sessions.ts";
import { redirection } from "./redirect.ts";
import { abort, carryOutTransactional, exec, giveUp, queueCommand } from "./transactions.ts";

/**
 * Takes one command from a client: refuses it, queues it for EXEC, has the connection carry it out, or offers it to the
 * replica. False: the command has to wait, and is decoded again later.
 *
 * The checks stand in the order of Redis' processCommand, so that clients see the same error for the same fault.
 */
export function dispatch(server: Server, connection: Connection, args: Arguments): boolean {
  const top = findCommand(args);
  if (
    connection.isUsual &&
    top?.isPlain &&
    isShort(server, top, args) &&
    (connection.limited === undefined || denialOf(connection.limited, top, args) === undefined)
  ) {
    const { request } = connection;
    request.command = top;
    request.args = args;
    request.db = connection.state.db;
    return connection.submit();
  }
  const isTaken = dispatchByRules(server, connection, top, args);
  lookAtRules(server, connection);
  return isTaken;
}

/**
 * Finds out by which rules the next plain commands go. A connection does this when it begins with the bytes that have come and after
 * each command that is not plain, since nothing else changes the rules in between.
 */
export function lookAtRules(server: Server, connection: Connection): void {
  const { access } = server;
  const user = access.isOpen ? undefined : access.users.get(connection.state.user);
  connection.limited = user?.isAll === true ? undefined : user;
  connection.isUsual = isUsual(server, connection.state) && (access.isOpen || user !== undefined);
}

function dispatchByRules(
  server: Server,
  connection: Connection,
  top: Command | undefined,
  args: Arguments,
): boolean {
  const { state, request } = connection;
  const command = subcommandOf(top, args);
  if (server.evictor.isBehind && command !== undefined && mayTakeMemory(state, command)) {
    server.evictor.hold(connection);
    connection.waitForDrain();
    return false;
  }
  const refusal = refusalOf(server, connection, top, command, args);
  if (refusal !== "" || command === undefined) {
    if (connection.isWaiting) return false;
    if (refusal === closeSilently) connection.closeWhenSent();
    else refuse(server, connection, command, args, refusal);
    return true;
  }
  if (server.pause.isOn && server.pause.holds(connection, mayWrite(server, connection, command, args))) {
    connection.waitForDrain();
    return false;
  }
  if (command.carriesAt !== undefined && args.is(command.carriesAt, committing.name))
    return exec(connection, command, args);
  if (state.transaction !== undefined && isQueued(command))
    return queueCommand(connection, state.transaction, command, args);
  if (command.route === "local") {
    if (connection.isWaiting && server.mayQueue(command)) return queueBehindWrites(connection, command, args);
    return connection.local.performInTurn(command, args);
  }
  if (command.route === "transaction") return carryOutTransactional(connection, command, args);
  // A script may only read or delete, so its commands are refused when it runs. A cache makes room for it now.
  const carried = command.carriesAt === undefined ? command : findCommand(args, command.carriesAt)!;
  const isMemoryFull = isScript(carried) && server.isOverMemory(carried, args);
  const named = server.access.named(
    state.user,
    command,
    withSessionOwner(connection, command, args),
    isMemoryFull,
  );
  request.command = named === args ? asRead(command, args) : commandOf(named);
  request.args = named;
  request.db = state.db;
  return connection.submit();
}

/**
 * Whether no rule of a client or of the node can refuse a plain command now, or hold it up, but for the rights of the client's user.
 * Nearly all clients are such, at a node that is well.
 */
function isUsual(server: Server, state: ClientState): boolean {
  return (
    state.isAuthenticated &&
    state.transaction === undefined &&
    state.subscriptions === undefined &&
    state.tracker === undefined &&
    state.replyMode === "on" &&
    !server.pause.isOn &&
    server.replica.trouble === undefined &&
    (server.settings.redirect !== "moved" || server.replica.leads)
  );
}

/** Whether a command, or the transaction that it ends, may do something that other clients see. */
function mayWrite({ replica }: Server, { state }: Connection, command: Command, args: Arguments): boolean {
  if (state.transaction?.mayWrite === true && !isQueued(command)) return true;
  return isSeenByOthers(replica.store, command, args);
}

/** Whether no rule can refuse a plain command for its arguments, or for the memory that it may take. */
function isShort(server: Server, command: Command, args: Arguments): boolean {
  return (
    args.to - args.from <= limits.keyBytesMax &&
    args.count <= limits.quickArgumentsMax &&
    arityFits(command, args.count) &&
    !(command.denyOom && (server.evictor.isBehind || server.isOverMemory(command, args)))
  );
}

/** Offers a local command to the replica, which has the connection perform it when the commands before it are answered. */
function queueBehindWrites(connection: Connection, command: Command, args: Arguments): boolean {
  const { request, state } = connection;
  const { readMode } = request;
  request.command = command;
  request.args = args;
  request.db = state.db;
  request.readMode = "stale";
  const isTaken = connection.submit();
  request.readMode = readMode;
  return isTaken;
}

/** The subcommand that the client named, or the command itself if it has none. Undefined for an unknown subcommand. */
function subcommandOf(top: Command | undefined, args: Arguments): Command | undefined {
  return top !== undefined && top.children.length > 0 && args.count > 1 ? findSubcommand(top, args) : top;
}

/** Whether a command may take memory, or carries out others that may. */
function mayTakeMemory({ transaction }: ClientState, command: Command): boolean {
  if (command === committing) return transaction?.mayWrite === true;
  return command.denyOom || command.carriesAt !== undefined || isScript(command);
}

function isScript({ group, becomesItem }: Command): boolean {
  return group === "scripting" && becomesItem;
}

function isQueued({ insideMulti }: Command): boolean {
  return insideMulti === undefined || insideMulti === "select" || insideMulti === "branch";
}

/** Why a command is refused, as an error for the client; "" if it may be carried out. */
function refusalOf(
  server: Server,
  connection: Connection,
  top: Command | undefined,
  command: Command | undefined,
  args: Arguments,
): string {
  if (top === undefined) return unknownCommand(args);
  if (command === undefined || command.isOfMembers) return unknownSubcommand(top, args);
  if (!arityFits(command, args.count)) {
    if (command.parsesWords && command !== top) return wrongSubcommand(top.name, args);
    return `ERR wrong number of arguments for '${command.fullName}' command`;
  }
  if (server.mustAuthenticate(connection.state) && !command.flags.includes("no_auth")) {
    return "NOAUTH Authentication required.";
  }
  const denied =
    server.access.refusalOf(connection, command, args) || refusalOfSession(connection, command, args);
  if (denied !== "") return denied;
  const { trouble } = server.replica;
  if (trouble !== undefined) {
    const error = troubleOf(trouble, command);
    if (error !== undefined) return error;
    const mustWait = command.flags.includes("admin") && server.access.isUnproven(connection.state);
    if (mustWait && trouble.everything !== undefined) return trouble.everything;
  }
  if (command.carriesAt !== undefined) return refusalOfCarried(server, connection, args, command.carriesAt);
  const moved = redirection(connection, command, args);
  if (moved !== "") return moved;
  if (args.count > limits.quickArgumentsMax && requestWork(command, args) > limits.commandWorkMax) {
    return tooMany(command, args);
  }
  if (command.isWrite && hasLongKey(command, args)) return keyTooLong;
  if (args.to - args.from > limits.elementBytesMax) {
    const tooLong = refusalOfLong(connection, command, args);
    if (tooLong !== "") return tooLong;
  }
  const { transaction } = connection.state;
  const mayGrow = transaction === undefined ? command.denyOom : !mayAlwaysEnd(transaction, command);
  if (mayGrow && server.isOverMemory(command, args)) return overMaxmemory;
  return connection.state.isSubscribed ? refusalOfSubscriber(connection, command) : "";
}

/** In RESP2 a client cannot tell messages from other replies, so while it is subscribed it may send few commands. */
function refusalOfSubscriber({ out }: Connection, { fullName, whileSubscribed }: Command): string {
  if (out.protocol === 3 || whileSubscribed) return "";
  return `ERR Can't execute '${fullName}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context`;
}

/** Checks the command behind SESSION ID like any other. A refused command does not use up its number. */
function refusalOfCarried(server: Server, connection: Connection, args: Arguments, at: number): string {
  inner.takeRest(args, at);
  const top = findCommand(inner);
  const command = subcommandOf(top, inner);
  if (command !== undefined && !mayBeNumbered(command))
    return `ERR '${command.fullName}' is no write of keys: only those can be numbered`;
  const refusal = refusalOf(server, connection, top, command, inner);
  inner.clear();
  if (refusal !== "" || command !== committing) return refusal;
  return connection.state.transaction?.hasLocalCommands ? notOfKeys : "";
}

const inner = new Arguments();
const notOfKeys = "ERR a transaction can be numbered only if all its commands read or write keys";

/** The error for a command while the node is loading, read-only or full; undefined if this command works all the same. */
function troubleOf({ everything, everyWrite, growth }: Trouble, command: Command): string | undefined {
  if (everything !== undefined && !command.flags.includes("loading")) return everything;
  if (!command.isWrite) return undefined;
  return everyWrite ?? (command.denyOom ? growth : undefined);
}

/** The error for a command with too many arguments: commands are atomic, so all other clients would wait for this one. */
function tooMany({ fullName }: Command, { count }: Arguments): string {
  const ms = limits.commandWorkMax / 1e6;
  return `TOO_LARGE '${fullName}' with ${count} arguments would take longer than ${ms} ms: split it`;
}

/** Only a string or a payload may be longer than limits.elementBytesMax, and only outside of a transaction, where it comes in parts. */
function refusalOfLong(connection: Connection, { name, group, isWrite }: Command, args: Arguments): string {
  let longest = 0;
  for (let i = 1; i < args.count; i++) longest = Math.max(longest, args.lengthOf(i));
  const { elementBytesMax, itemBytesMax } = limits;
  if (longest > elementBytesMax && connection.state.transaction !== undefined)
    return `TOO_LARGE an argument in a transaction may have ${elementBytesMax} bytes, this one has ${longest}`;
  const mayBeLong = isWrite ? groupsOfLong.includes(group) || name === "xrestore" : group === "connection";
  if (longest > elementBytesMax && !mayBeLong) {
    const what = group === "pubsub" ? "a message" : "an element";
    return `TOO_LARGE ${what} may have ${elementBytesMax} bytes, this one has ${longest}`;
  }
  const others = args.to - args.from - longest;
  return others > itemBytesMax
    ? `TOO_LARGE a command may have ${itemBytesMax} bytes beside its longest argument`
    : "";
}

/** Commands of strings; RESTORE is generic. */
const groupsOfLong: readonly string[] = ["string", "bitmap", "generic"];

const keyTooLong = `TOO_LARGE a key may have ${limits.keyBytesMax} bytes`;

/**
 * Whether a command is allowed inside MULTI while memory is over maxmemory. Queued commands take memory too, so they are
 * refused, as in Redis. Commands that give the transaction up are allowed, and so is EXEC if every queued command would be
 * allowed alone.
 */
function mayAlwaysEnd(transaction: Transaction, { insideMulti }: Command): boolean {
  return insideMulti === "commit" ? !transaction.denyOom : insideMulti === "end";
}

/** Whether a key that the command may create exceeds limits.keyBytesMax. */
export function hasLongKey(command: Command, args: Arguments): boolean {
  // The destination of SORT has no fixed position.
  if (command.unknownKeys !== undefined)
    return keySpecsOf(command).some((spec) =>
      keyPositions(spec, args, 0)?.some((at) => args.lengthOf(at) > limits.keyBytesMax),
    );
  if (command.firstKey > 0) {
    const last = command.lastKey < 0 ? args.count + command.lastKey : command.lastKey;
    for (let i = command.firstKey; i <= last; i += command.keyStep) {
      if (args.lengthOf(i) > limits.keyBytesMax) return true;
    }
  }
  return false;
}

function refuse(
  server: Server,
  connection: Connection,
  command: Command | undefined,
  args: Arguments,
  refusal: string,
): void {
  const { state, out } = connection;
  if (command !== undefined) server.stats.rejected[command.id]!++;
  if (command === committing || (command?.carriesAt && args.is(command.carriesAt, committing.name))) {
    // EXECABORT would tell the client that nothing was applied, and hide where or whether to try again.
    if (/^(MOVED|NOSESSION|TRYAGAIN) /.test(refusal)) giveUp(connection, refusal);
    else abort(connection, refusal);
    return;
  }
  if (state.transaction !== undefined) state.transaction.isBroken = true;
  else if (state.tracker !== undefined) state.tracker.isNextChosen = false;
  out.error(refusal);
}

/** The error of Redis 7 for an unknown command, with at most 128 bytes of the name and of the arguments. */
export function unknownCommand(args: Arguments): string {
  if (args.is(0, "post") || args.is(0, "host:")) return closeSilently;
  let shown = "";
  for (let i = 1; i < args.count && shown.length < 128; i++) {
    shown += `'${args.quoted(i).slice(0, 128 - shown.length)}' `;
  }
  return `ERR unknown command '${args.quoted(0).slice(0, 128)}', with args beginning with: ${shown}`;
}

function unknownSubcommand(parent: Command, args: Arguments): string {
  if (parent.parsesWords) return wrongSubcommand(parent.name, args);
  const name = parent.name.toUpperCase();
  return `ERR unknown subcommand '${args.quoted(1).slice(0, 128)}'. Try ${name} HELP.`;
}

/** The error of Redis for a subcommand with a wrong name or a wrong number of arguments. */
export function wrongSubcommand(parent: string, args: Arguments): string {
  const name = parent.toUpperCase();
  return `ERR unknown subcommand or wrong number of arguments for '${args.quoted(1).slice(0, 128)}'. Try ${name} HELP.`;
}

/** Stands for no reply at all. An HTTP request may be a cross-protocol attack through a browser, so the connection closes. */
const closeSilently = "close";
