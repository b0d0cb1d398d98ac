import { createHash } from "node:crypto";
import { requirepassRow } from "../../engine/state/stored-settings.ts";
import type { ClientVerification, PortAccess } from "../../peers/actions/members.ts";
import type { TlsInfo } from "../../platform/net/tls-port.ts";
import { requiresPassword } from "../../settings/acl-file.ts";
import type { ServerSettings } from "../../settings/settings.ts";
import type { SettingValues } from "../../settings/table.ts";
import type { ServerContext } from "../context.ts";
import type { Passwords } from "./passwords.ts";

const runtimeKeys = [
  "requirepass",
  "tlsAuthClients",
  "tlsCertFile",
  "tlsKeyFile",
  "tlsCaCertFile",
  "tlsCluster",
] as const;

/** The access settings that CONFIG SET can change on a single node. They include the password, and must not be logged. */
export type RuntimeAccess = Pick<SettingValues, (typeof runtimeKeys)[number] | "bind" | "port">;

/** Calls `listener` with a member's access settings, now and after each change. */
export function watchAccess(
  { settings, clientPort }: ServerContext,
  listener: (access: RuntimeAccess) => void,
): void {
  const current = (): RuntimeAccess =>
    ({
      ...Object.fromEntries(runtimeKeys.map((key) => [key, settings[key]])),
      ...clientPort.binding,
    }) as RuntimeAccess;
  listener(current());
  settings.onChange((changes) => {
    const access = current();
    if (Object.keys(changes).some((key) => key in access)) listener(access);
  });
}

export function clientVerificationOf({ settings, parts }: ServerContext): ClientVerification {
  const { tlsAuthClients, tlsCaCertFile, initial } = settings;
  return {
    tlsAuthClients,
    clientCa: comparedSettings(settings, parts.tls)["tls-ca-cert-file"],
    isRequiredAtRuntime: tlsAuthClients === "yes" && initial.tlsAuthClients !== "yes",
    isCaReplaced: tlsAuthClients !== "no" && tlsCaCertFile !== (initial.tlsCaCertFile ?? ""),
  };
}

/** Describes a requirement that CONFIG SET has added to `member` and that `added` lacks; undefined if there is none. */
export function lostVerification(member: ClientVerification, added: ClientVerification): string | undefined {
  const { tlsAuthClients = "yes", clientCa = member.clientCa } = added;
  if (member.isRequiredAtRuntime && tlsAuthClients !== "yes")
    return "would not require client certificates, because tls-auth-clients was set only with CONFIG SET";
  if (member.isCaReplaced && tlsAuthClients !== "no" && clientCa !== member.clientCa)
    return "would trust other client certificates, because tls-ca-cert-file was set only with CONFIG SET";
  return undefined;
}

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
