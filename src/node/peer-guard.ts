import { type Address, parseAddress } from "../base/address.ts";
import { KvorumError } from "../base/errors.ts";
import { encodeArguments } from "../engine/executor/transaction.ts";
import { denialOf } from "../engine/state/users/user.ts";
import { defaultUser } from "../engine/state/users/users.ts";
import type { Identity } from "../log/directory/identity.ts";
import type { PeerBoots } from "../log/directory/peer-boots.ts";
import type { Hello } from "../peers/hello.ts";
import { decodeMemberMetadata } from "../peers/member-metadata.ts";
import type { Guard } from "../peers/network.ts";
import type { PeerRequest, ReceivedReply } from "../peers/requests.ts";
import { isSameSecret } from "../platform/hmac.ts";
import { commandNamed } from "../protocol/commands/table.ts";
import type { Caller } from "../server/access/logins.ts";
import type { ServerContext } from "../server/context.ts";

export interface PeerGuardParts {
  readonly server: () => ServerContext;
  readonly identity: () => Identity;
  readonly boots: PeerBoots;
  /** The peer addresses from the settings. */
  readonly configured: () => readonly Address[];
  readonly ask: (address: Address, request: PeerRequest) => Promise<ReceivedReply>;
}

/** Part of the error for a node that may not join. */
export const requiresAuthentication = "requires authentication";
/** How long the result of a search for members of the previous release stays valid. */
const searchValidMs = 250;

/**
 * Protects the peer port of a node without `cluster-secret` like its client ports. Members prove the cluster key, and
 * never reach this class. A new node has to send the password of "default", like a replica of Redis.
 */
export class PeerGuard implements Guard {
  readonly #parts: PeerGuardParts;
  #search: Promise<boolean> | undefined;

  constructor(parts: PeerGuardParts) {
    this.#parts = parts;
  }

  async trusts(theirs: Hello): Promise<boolean> {
    const { access, settings } = this.#parts.server();
    if (settings.tlsCluster === "yes") return true;
    if (theirs.cluster !== this.#parts.identity().clusterId) return false;
    const isOpen = !access.early.lacksUsers && !access.needsPassword && this.#allowsCopies;
    return isOpen || this.#hasOlderMember();
  }

  async admit(request: PeerRequest, from: Hello, caller: Caller): Promise<void> {
    const { access, parts } = this.#parts.server();
    const password = Buffer.from(typeof request.password === "string" ? request.password : "");
    if (request.type === "who" && this.#mayFound(from, password)) return;
    await access.early.untilUsersKnown();
    const isLoggedIn =
      !access.needsPassword ||
      (password.length > 0 && (await access.checkLogin("peer", caller, defaultUser, password)));
    if (isLoggedIn && this.#allowsCopies) return;
    const hasPassword = !access.isDefaultChanged || access.users.get(defaultUser)!.rules.passwords.size > 0;
    const remedy =
      this.#allowsCopies && hasPassword
        ? "set requirepass to the current password of the user default, or give all members a cluster-secret"
        : "give all members a cluster-secret";
    throw new KvorumError("NOAUTH", `${parts.nodeId} ${requiresAuthentication}: ${remedy}`);
  }

  /** Whether a client without a certificate could download all data as the user "default". */
  get #allowsCopies(): boolean {
    const { access, settings } = this.#parts.server();
    const user = access.users.get(defaultUser)!;
    const needsCertificate = settings.tlsAuthClients === "yes" && !access.needsPassword;
    return user.rules.isOn && !needsCertificate && denialOf(user, sync, syncRequest, 0) === undefined;
  }

  /** Whether a node takes part in founding the cluster, which has no users until that is done. */
  #mayFound({ id, incarnation }: Hello, password: Buffer): boolean {
    const { isUnbound, founders = [] } = this.#parts.identity();
    if (isUnbound) return true;
    const { requirepass } = this.#parts.server().settings.initial;
    const founder = founders.find((one) => one.id === id);
    const isAwaited =
      decodeMemberMetadata(founder?.about ?? "")?.incarnation === incarnation && !this.#parts.boots.has(id);
    return isAwaited && (requirepass === "" || isSameSecret(requirepass, password));
  }

  /**
   * Whether a member of release 0.6.0, which has no cluster key, is running. Anyone could claim to be one, so this node
   * connects to the members' addresses to find out.
   */
  #hasOlderMember(): Promise<boolean> {
    const { clock, replica, shards } = this.#parts.server();
    const { ask, configured, identity } = this.#parts;
    const requireOlder = async (address: Address): Promise<boolean> => {
      const { from, isProven } = await ask(address, { type: "who" });
      if (isProven || from.cluster !== identity().clusterId) throw new Error("not an older member");
      return true;
    };
    const peers = [
      ...(replica.status?.configuration.members ?? []).map(({ about }) => decodeMemberMetadata(about)?.peer),
      ...(shards?.directory.map ?? []).flatMap(({ members }) => members.map(({ peer }) => peer)),
    ];
    const addresses = [...new Set(peers)].flatMap((peer) => parseAddress(peer ?? "") ?? []);
    this.#search ??= Promise.any([...addresses, ...configured()].map(requireOlder))
      .catch(() => false)
      .finally(() =>
        clock.after(searchValidMs, () => {
          this.#search = undefined;
        }),
      );
    return this.#search;
  }
}

const sync = commandNamed("sync")!;
const syncRequest = encodeArguments([Buffer.from("SYNC")]);
