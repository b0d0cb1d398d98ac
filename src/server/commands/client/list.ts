import { limits } from "../../../base/limits.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { ClientState } from "../../connection/client-state.ts";
import type { ClientContext, ServerContext } from "../../context.ts";
import { syntaxError } from "../parsing.ts";

/** The types of clients in Redis. Clients of this server are "normal", or "pubsub" while they are subscribed. */
const clientTypes: readonly string[] = ["normal", "master", "slave", "replica", "pubsub"];

/** The client type that an argument names; undefined if there is no such type. */
export function clientTypeAt(args: Arguments, index: number): string | undefined {
  return clientTypes.find((type) => args.is(index, type));
}

export function typeOf({ isSubscribed }: ClientState): string {
  return isSubscribed ? "pubsub" : "normal";
}

export function unknownClientType(args: Arguments, index: number): string {
  return `ERR Unknown client type '${args.quoted(index).slice(0, 128)}'`;
}

/** CLIENT LIST [TYPE type | ID id [id ...]] */
export function list({ out, server }: ClientContext, args: Arguments): void {
  const found = chosenClients(server, args);
  if (typeof found === "string") out.error(found);
  else out.verbatim("txt", found.map(describeClient).join(""));
}

/** The clients that CLIENT LIST was asked for, or an error. */
function chosenClients({ clients }: ServerContext, args: Arguments): ClientContext[] | string {
  if (args.count === 2) return [...clients.values()];
  if (args.count === 4 && args.is(2, "type")) {
    const type = clientTypeAt(args, 3);
    if (type === undefined) return unknownClientType(args, 3);
    return [...clients.values()].filter(({ state }) => typeOf(state) === type);
  }
  if (args.count < 4 || !args.is(2, "id")) return syntaxError;
  if (args.count - 3 > limits.clientIdsMax) {
    return `TOO_LARGE at most ${limits.clientIdsMax} clients are looked up at once`;
  }
  const found: ClientContext[] = [];
  for (let i = 3; i < args.count; i++) {
    const id = args.integer(i);
    if (id === undefined) return "ERR Invalid client ID";
    const connection = clients.get(Number(id));
    if (connection !== undefined) found.push(connection);
  }
  return found;
}

/**
 * Returns the CLIENT LIST line for one client, with the fields of Redis 7.0 and two from 7.2. Fields that do
 * not apply to kvorum are 0, except that `fd` is -1, since 0 is a valid file descriptor.
 */
export function describeClient(connection: ClientContext): string {
  const { server, state, out, memory } = connection;
  const { keptBytes, inputCapacityBytes, waitingBytes, sendingBufferBytes } = memory;
  const { transaction, subscriptions } = state;
  const [sub, psub, ssub] = topicKinds.map((kind) => subscriptions?.countOf(kind) ?? 0);
  return (
    `id=${state.id} addr=${state.remoteAddress} laddr=${state.localAddress} fd=-1 name=${state.name}` +
    ` age=${seconds(server.coarseMs - state.connectedMs)}` +
    ` idle=${seconds(server.coarseMs - state.lastActiveMs)}` +
    ` flags=${flagsOf(connection)} db=${state.db} sub=${sub} psub=${psub} ssub=${ssub} multi=${transaction?.count ?? -1}` +
    ` qbuf=${keptBytes} qbuf-free=${inputCapacityBytes - keptBytes} argv-mem=${memory.argumentsCapacityBytes}` +
    ` multi-mem=${transaction?.heldBytes ?? 0}` +
    ` rbs=${out.buffer.length} rbp=0 obl=${out.length} oll=${sendingBufferBytes > 0 ? 1 : 0}` +
    ` omem=${sendingBufferBytes} tot-mem=${memory.heldBytes}` +
    ` events=${waitingBytes > 0 ? "rw" : "r"} cmd=${state.lastCommand} user=${state.user} redir=${state.tracker?.isOn ? state.tracker.redirect : -1}` +
    ` resp=${out.protocol} lib-name=${state.libraryName} lib-ver=${state.libraryVersion}` +
    // Valkey always has this field, but go-redis rejects a line with a field that Redis does not have.
    (state.followsRedirects ? " capa=r\n" : "\n")
  );
}

const topicKinds = ["channel", "pattern", "shard"] as const;

function seconds(ms: number): number {
  return Math.max(0, Math.floor(ms / 1000));
}

/**
 * Redis' client flags: O monitor, P subscribed, x in MULTI, b blocked, t tracking, R broken tracking
 * redirect, B broadcast tracking, c closing, U Unix domain socket, e NO-EVICT, T NO-TOUCH; N for none.
 */
function flagsOf({ state, isClosing, isBlocked }: ClientContext): string {
  const flags = [
    state.isMonitor ? "O" : "",
    state.isSubscribed ? "P" : "",
    state.transaction === undefined ? "" : "x",
    isBlocked ? "b" : "",
    state.tracker?.isOn ? "t" : "",
    state.tracker?.isBroken ? "R" : "",
    state.tracker?.isBroadcast ? "B" : "",
    isClosing ? "c" : "",
    state.socketPath === undefined ? "" : "U",
    state.noEvict ? "e" : "",
    state.noTouch ? "T" : "",
  ].join("");
  return flags === "" ? "N" : flags;
}
