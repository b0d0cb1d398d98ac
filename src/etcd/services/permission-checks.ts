import { ProtobufWriter } from "../../base/protobuf.ts";
import type { Call, Method } from "../calls/call.ts";
import type { KeyPermissions } from "../calls/permissions.ts";
import { codes, EtcdError, errorOf } from "../calls/status.ts";
import { decode, encode } from "../messages/codec.ts";
import type { Draft, Message, MessageName } from "../messages/schema.ts";
import { endOfPrefix } from "./prefix.ts";

type Rule<Name extends MessageName> = (request: Message<Name>, permissions: KeyPermissions) => boolean;

/**
 * The permission check for each request type that users without the role "root" may send. All other types
 * require root.
 */
const rules: { readonly [Name in MessageName]?: Rule<Name> } = {
  RangeRequest: mayRange,
  PutRequest: mayPut,
  DeleteRangeRequest: mayDelete,
  TxnRequest: mayRun,
  CompactionRequest: () => true,
  // The action GET, which `etcdctl endpoint health` sends.
  AlarmRequest: ({ action }) => action === 0,
  WatchRequest: () => true,
  LeaseGrantRequest: () => true,
  LeaseRevokeRequest: () => true,
  LeaseKeepAliveRequest: () => true,
  LeaseTimeToLiveRequest: () => true,
  LockRequest: mayQueue,
  UnlockRequest: ({ key }, permissions) => permissions.writes(key),
  CampaignRequest: mayQueue,
  ProclaimRequest: ({ leader }, permissions) => leader === undefined || permissions.writes(leader.key),
  LeaderRequest: ({ name }, permissions) => permissions.reads(...queueRange(name)),
  AuthUserGetRequest: ({ name }, { user }) => name === user,
  AuthRoleGetRequest: ({ role }, { roles }) => roles.includes(role),
  ResignRequest: ({ leader }, permissions) => leader === undefined || permissions.writes(leader.key),
};

/** Wraps a method so that it checks each request against the user's permissions. */
export function withPermissionCheck(method: Method, permissions: KeyPermissions): Method {
  if (method.isForAllUsers) return method;
  const { answer, request } = method;
  const rule = rules[request] as Rule<MessageName> | undefined;
  if (rule === undefined || !permissions.hasDatabase) throw denied;
  // Streaming requests pass through here. Their services check each watch and each renewal.
  if (answer === undefined) return method;
  return {
    ...method,
    answer(call, bytes, from, to) {
      method.checkLimits?.(call, bytes, from, to);
      const message = decode(request, bytes, from, to);
      if (!rule(message, permissions)) throw denied;
      // Submit the re-encoded request. If a client repeats a field, the store might otherwise read the
      // occurrence that was not checked.
      const writer = new ProtobufWriter();
      encode(request, message as Draft<MessageName>, writer);
      const checked = writer.take();
      const leases = new Set(leasesOf(request, message, permissions).filter((id) => id !== 0n));
      if (leases.size === 0) {
        answer(call, checked, 0, checked.length);
        return;
      }
      mayUseLeases(call, leases, permissions, (key) =>
        request === "LeaseTimeToLiveRequest" ? permissions.reads(key) : permissions.writes(key),
      )
        .then(() => answer(call, checked, 0, checked.length))
        .catch((error: unknown) => call.refused(errorOf(error)));
    },
  };
}

function mayRange({ key, range_end }: Message<"RangeRequest">, permissions: KeyPermissions): boolean {
  return permissions.reads(key, range_end);
}

function mayPut({ key, prev_kv }: Message<"PutRequest">, permissions: KeyPermissions): boolean {
  return permissions.writes(key) && (!prev_kv || permissions.reads(key));
}

function mayDelete(
  { key, range_end, prev_kv }: Message<"DeleteRangeRequest">,
  permissions: KeyPermissions,
): boolean {
  return permissions.writes(key, range_end) && (!prev_kv || permissions.reads(key, range_end));
}

function mayRun({ compare, success, failure }: Message<"TxnRequest">, permissions: KeyPermissions): boolean {
  return (
    compare.every(({ key, range_end }) => permissions.reads(key, range_end)) &&
    [...success, ...failure].every(
      (one) =>
        (one.request_range === undefined || mayRange(one.request_range, permissions)) &&
        (one.request_put === undefined || mayPut(one.request_put, permissions)) &&
        (one.request_delete_range === undefined || mayDelete(one.request_delete_range, permissions)) &&
        (one.request_txn === undefined || mayRun(one.request_txn, permissions)),
    )
  );
}

/**
 * Whether a user may join a lock or election queue, which writes its own key and reads the other clients'
 * keys.
 */
function mayQueue({ name }: { readonly name: Buffer }, permissions: KeyPermissions): boolean {
  return permissions.reads(...queueRange(name)) && permissions.writes(...queueRange(name));
}

function queueRange(name: Buffer): [key: Buffer, end: Buffer] {
  const prefix = Buffer.concat([name, Buffer.from("/")]);
  return [prefix, endOfPrefix(prefix)];
}

/** Returns the IDs of the leases whose keys a request affects or reveals. ID 0 means no lease. */
function leasesOf(name: MessageName, message: unknown, permissions: KeyPermissions): bigint[] {
  switch (name) {
    case "PutRequest":
    case "LockRequest":
    case "CampaignRequest":
      return [(message as Message<typeof name>).lease];
    case "ProclaimRequest":
      return [(message as Message<typeof name>).leader?.lease ?? 0n];
    case "TxnRequest": {
      const { success, failure } = message as Message<typeof name>;
      return [...success, ...failure].flatMap(({ request_put, request_txn }) => [
        request_put?.lease ?? 0n,
        ...(request_txn === undefined ? [] : leasesOf(name, request_txn, permissions)),
      ]);
    }
    case "LeaseRevokeRequest":
      return [(message as Message<typeof name>).ID];
    case "LeaseTimeToLiveRequest": {
      const { ID, keys } = message as Message<typeof name>;
      return keys || !permissions.hasLease(ID) ? [ID] : [];
    }
    default:
      return [];
  }
}

/**
 * Rejects with "permission denied" if one of the leases has a key in a forbidden database, or one for which `mayUse` returns false. Using a
 * lease affects its keys, which are deleted with it.
 */
async function mayUseLeases(
  { client }: Call,
  ids: Iterable<bigint>,
  permissions: KeyPermissions,
  mayUse: (key: Buffer) => boolean,
): Promise<void> {
  for (const ID of ids) {
    const { response } = await client.request("leasetimetolive", { ID, keys: true });
    if (!permissions.hasLease(ID) || !response.keys.every(mayUse)) throw denied;
  }
}

export const denied: EtcdError = new EtcdError(codes.permissionDenied, "etcdserver: permission denied");
