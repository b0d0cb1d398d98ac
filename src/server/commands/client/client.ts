import type { Arguments } from "../../../protocol/arguments.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { wrongSubcommand } from "../../connection/request-errors.ts";
import type { ClientContext, LocalHandler } from "../../context.ts";
import { notAnInteger, syntaxError } from "../parsing.ts";
import { describeClient } from "./describe.ts";
import { kill } from "./kill.ts";
import { list } from "./list.ts";
import { nameProblem } from "./names.ts";
import { askOtherMembers } from "./other-members.ts";
import { trackingHandlers } from "./tracking.ts";

/** CLIENT: inspects and changes client connections. */
export const clientHandlers: Readonly<Record<string, LocalHandler>> = {
  "client|id": ({ out, state }) => out.integer(state.id),
  "client|info": (connection) => connection.out.verbatim("txt", describeClient(connection)),
  "client|list": list,
  "client|leases": leases,
  "client|kill": kill,
  "client|getname": getName,
  "client|setname": setName,
  "client|setinfo": setInfo,
  "client|capa": capabilities,
  "client|reply": reply,
  ...trackingHandlers,
  "client|no-evict": noEvict,
  "client|no-touch": noTouch,
  "client|unblock": unblock,
  "client|pause": pause,
  "client|unpause": ({ out, server }) => {
    server.pause.end();
    out.ok();
  },
};

/** CLIENT LEASES lease [lease ...]: for each lease, the client that last used it on this node, or null. */
function leases({ out, server }: ClientContext, args: Arguments): void {
  const ids = Array.from({ length: args.count - 2 }, (_, i) => args.integer(i + 2));
  if (ids.includes(undefined)) {
    out.error(notAnInteger);
    return;
  }
  out.array(ids.length);
  for (const id of ids) {
    const holder = server.leaseHolders.of(BigInt(id!));
    if (holder === undefined) {
      out.null();
      continue;
    }
    out.map(4);
    for (const text of ["addr", holder.address, "name", holder.name, "cmd", holder.command, "idle"])
      out.bulkText(text);
    out.integer(Math.round(server.coarseMs - holder.atMs));
  }
}

function getName({ out, state }: ClientContext): void {
  if (state.name === "") out.null();
  else out.bulkText(state.name);
}

function setName({ out, state }: ClientContext, args: Arguments): void {
  const problem = nameProblem(args, 2, "Client names");
  if (problem !== "") {
    out.error(problem);
    return;
  }
  state.name = args.text(2);
  out.ok();
}

/** CLIENT SETINFO, as in Redis 7.2: client libraries report their name and version. */
function setInfo({ out, state }: ClientContext, args: Arguments): void {
  const option = args.text(2).slice(0, 128);
  const isName = args.is(2, "lib-name");
  const problem =
    isName || args.is(2, "lib-ver") ? nameProblem(args, 3, option) : `ERR Unrecognized option '${option}'`;
  if (problem !== "") {
    out.error(problem);
    return;
  }
  if (isName) state.libraryName = args.text(3);
  else state.libraryVersion = args.text(3);
  out.ok();
}

/**
 * CLIENT CAPA, as in Valkey. Its only capability, "redirect", says that the client can follow a REDIRECT
 * error to the primary. kvorum never sends that error, so the capability only appears in CLIENT LIST.
 */
function capabilities({ out, state }: ClientContext, args: Arguments): void {
  for (let i = 2; i < args.count; i++) if (args.is(i, "redirect")) state.followsRedirects = true;
  out.ok();
}

/** CLIENT REPLY. After SKIP, the reply to the next command is suppressed. */
function reply({ out, state }: ClientContext, args: Arguments): void {
  if (args.is(2, "on")) {
    state.replyMode = "on";
    out.muted = false;
    out.ok();
  } else if (args.is(2, "off")) {
    state.replyMode = "off";
    out.muted = true;
  } else if (args.is(2, "skip")) {
    if (state.replyMode !== "off") state.replyMode = "skip";
  } else {
    out.error(syntaxError);
  }
}

/** CLIENT NO-EVICT: above maxmemory-clients, this client is disconnected after all others. */
function noEvict({ out, state }: ClientContext, args: Arguments): void {
  const wanted = switchAt(args, 2);
  if (wanted !== undefined) state.noEvict = wanted;
  answerSwitch(out, wanted);
}

/** CLIENT NO-TOUCH: this client's commands, except TOUCH, do not update the LRU/LFU data of keys. */
function noTouch({ out, state }: ClientContext, args: Arguments): void {
  const wanted = switchAt(args, 2);
  if (wanted !== undefined) state.noTouch = wanted;
  answerSwitch(out, wanted);
}

function switchAt(args: Arguments, index: number): boolean | undefined {
  if (args.is(index, "on")) return true;
  return args.is(index, "off") ? false : undefined;
}

function answerSwitch(out: ReplyWriter, wanted: boolean | undefined): void {
  if (wanted === undefined) out.error(syntaxError);
  else out.ok();
}

/** CLIENT PAUSE ms [WRITE | ALL] */
function pause({ out, server }: ClientContext, args: Arguments): void {
  const kind = args.count === 3 || args.is(3, "all") ? "all" : args.is(3, "write") ? "write" : undefined;
  const forMs = args.integer(2);
  if (args.count > 4) out.error(wrongSubcommand("client", args));
  else if (kind === undefined) out.error("ERR CLIENT PAUSE mode must be WRITE or ALL");
  else if (forMs === undefined) out.error("ERR timeout is not an integer or out of range");
  else if (forMs < 0) out.error("ERR timeout is negative");
  else {
    server.pause.begin(kind, Number(forMs));
    out.ok();
  }
}

/** CLIENT UNBLOCK id [TIMEOUT | ERROR]: unblocks a client in WAIT, BLPOP or another blocking command. */
function unblock(connection: ClientContext, args: Arguments): void {
  const { out, server } = connection;
  const isError = args.count === 4 && args.is(3, "error");
  if (args.count > 4) out.error(wrongSubcommand("client", args));
  else if (args.count === 4 && !isError && !args.is(3, "timeout")) {
    out.error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  } else {
    const id = args.integer(2);
    const client = server.clients.get(Number(id));
    if (id === undefined) out.error(notAnInteger);
    else if (client === undefined) unblockElsewhere(connection, Number(id), isError);
    else if (unblockLocal(client, isError)) out.integer(1);
    else if (client.mayWait) endWaiting(connection, client, isError);
    else out.integer(0);
  }
}

function unblockElsewhere(connection: ClientContext, id: number, isError: boolean): void {
  const { out } = connection;
  askOtherMembers(
    connection,
    async (ask) => (await ask("unblockClient", { id, isError })).outcome,
    (outcomes, failures) => {
      const outcome = outcomes.find((one) => one !== undefined);
      if (typeof outcome === "string") out.error(outcome);
      else if (outcome !== undefined || failures === "") out.integer(outcome ? 1 : 0);
      else out.error(`ERR the client may be connected to ${failures}: try again, or send the command there`);
    },
  );
}

/**
 * Unblocks a client that waits for a key, with a timeout reply or an error. Replies 0 if its command was
 * served first. Inside EXEC, which cannot wait for the outcome, replies 1.
 */
function endWaiting(
  { out, late, mayAnswerLater }: ClientContext,
  client: ClientContext,
  isError: boolean,
): void {
  let outcome: boolean | string = false;
  const done = unblockWaiting(client, isError).then((result) => {
    outcome = result;
  });
  const answer = (): void =>
    typeof outcome === "string" ? out.error(outcome) : out.integer(outcome ? 1 : 0);
  if (mayAnswerLater) late.when(done, answer);
  else out.integer(1);
}

/** Ends a local blocking command, such as WAIT. Returns false if the client is not in one. */
export function unblockLocal(client: ClientContext, isError: boolean): boolean {
  return client.late.unblock(isError ? () => client.out.error(unblocked) : undefined);
}

/** Ends a command that waits for a key or at another shard. Resolves with whether it did, or with an error. */
export function unblockWaiting(
  { state, server, request }: ClientContext,
  isError: boolean,
): Promise<boolean | string> {
  const forwarding = state.routing?.forwarding;
  if (forwarding?.isBusy) return forwarding.unblock(isError);
  return new Promise((resolve) => server.replica.waiting.unblock(request.origin, isError, resolve));
}

const unblocked = "UNBLOCKED client unblocked via CLIENT UNBLOCK";
