import { createHash } from "node:crypto";
import { requirepassRow } from "../../engine/state/stored-settings.ts";
import type { TlsInfo } from "../../platform/net/tls-port.ts";
import { requiresPassword } from "../../settings/acl-file.ts";
import type { ServerSettings } from "../../settings/settings.ts";
import type { ServerContext } from "../context.ts";
import type { Passwords } from "./passwords.ts";

/** What a member requires of its clients. It is sent only to peers, and must not be logged. */
export type PortAccess = {
  /** The values that must be equal, by the name of their setting. */
  readonly settings: Readonly<Record<string, string | undefined>>;
  readonly needsPassword: boolean;
  /** Whether the cluster stores a password that a member without `requirepass` would adopt at its start. */
  readonly hasStoredPassword: boolean;
  /** The salted scrypt hash of `requirepass`; absent if there is none, or the replicated users override it. */
  readonly hash?: string | undefined;
};

/** Returns a function that describes the current access settings of a member. It hashes each password once. */
export function accessDescriber(server: ServerContext): () => Promise<PortAccess> {
  let known = { password: "", hash: "" };
  return async () => {
    const { access, settings, replica, parts } = server;
    const password = settings.requirepass;
    if (password !== known.password)
      known = { password, hash: await access.passwords.hash(Buffer.from(password)) };
    const { needsPassword, isDefaultChanged } = access;
    return {
      settings: comparedSettings(settings, parts.tls),
      needsPassword,
      hasStoredPassword: !isDefaultChanged && Boolean(replica.store.settings.get(requirepassRow)?.value),
      hash: needsPassword && !isDefaultChanged ? (access.requirepass.hash ?? known.hash) : undefined,
    };
  };
}

/** Returns the name of an access setting in which a member differs from `own`; undefined if there is none. */
export async function accessDifference(
  member: PortAccess,
  own: ServerSettings,
  tls: TlsInfo | undefined,
  passwords: Passwords,
): Promise<string | undefined> {
  for (const [name, value] of Object.entries(comparedSettings(own, tls)))
    if (member.settings[name] !== value) return name;
  if (!member.needsPassword && (requiresPassword(own) || member.hasStoredPassword)) return "requirepass";
  if (own.requirepass === "" || member.hash === undefined) return undefined;
  return (await passwords.find(Buffer.from(own.requirepass), [member.hash])) ? undefined : "requirepass";
}

function comparedSettings(
  settings: Pick<ServerSettings, "debugCommand" | "tlsPlain" | "tlsAuthClients" | "tlsAuthClientsUser">,
  tls: TlsInfo | undefined,
): PortAccess["settings"] {
  const authorities = settings.tlsAuthClients === "no" ? "" : String(tls?.certificates.options.ca);
  return {
    "enable-debug-command": settings.debugCommand,
    "tls-cert-file": tls && "set",
    ...(tls && {
      "tls-plain": settings.tlsPlain,
      "tls-auth-clients": settings.tlsAuthClients,
      "tls-auth-clients-user": settings.tlsAuthClientsUser,
      "tls-ca-cert-file": createHash("sha256").update(authorities).digest("hex"),
    }),
  };
}
