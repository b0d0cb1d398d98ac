import { topicKinds } from "../../../engine/state/scripts/subscriber-counts.ts";
import type { ClientContext } from "../../context.ts";

/**
 * Returns the CLIENT LIST line for one client, with the fields of Redis 8 up to `tot-net-in`. Fields that do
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
    ` watch=${state.watched.size}` +
    ` qbuf=${keptBytes} qbuf-free=${inputCapacityBytes - keptBytes} argv-mem=${memory.argumentsCapacityBytes}` +
    ` multi-mem=${transaction?.heldBytes ?? 0}` +
    ` rbs=${out.buffer.length} rbp=0 obl=${out.length} oll=${sendingBufferBytes > 0 ? 1 : 0}` +
    ` omem=${sendingBufferBytes} tot-mem=${memory.heldBytes}` +
    ` events=${waitingBytes > 0 ? "rw" : "r"} cmd=${state.lastCommand} user=${state.user} redir=${state.tracker?.isOn ? state.tracker.redirect : -1}` +
    ` resp=${out.protocol} lib-name=${state.libraryName} lib-ver=${state.libraryVersion}` +
    ` io-thread=0 tot-net-in=${state.receivedBytes}` +
    // Valkey always has this field, but go-redis rejects a line with a field that Redis does not have.
    (state.followsRedirects ? " capa=r\n" : "\n")
  );
}

function seconds(ms: number): number {
  return Math.max(0, Math.floor(ms / 1000));
}

/**
 * Redis' client flags: O monitor, P subscribed, x in MULTI, b blocked, t tracking, R broken tracking
 * redirect, B broadcast tracking, c closing, U Unix domain socket, e NO-EVICT, T NO-TOUCH; N for none.
 */
export function flagsOf({ state, isClosing, isBlocked }: ClientContext): string {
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
