import { isLoopback, isWildcardHost } from "../../base/address.ts";
import { type ConfiguredUser, requiresPassword } from "../acl-file.ts";
import { bindAddressesOf } from "../bind-addresses.ts";
import { type GivenValues, type Origin, ranks } from "../given-values.ts";
import type { SettingValues } from "../table.ts";
import type { Directive } from "./directive.ts";

type Values = SettingValues & { readonly users?: readonly ConfiguredUser[] };

/**
 * Applies Redis' `port`, `bind` and `protected-mode` to the parsed `values`. The first two each replace one
 * half of `listen`. Afterwards, `values.bind` has several addresses only if the server has to listen on them all.
 */
export function applyListenDirectives(
  directives: readonly Directive[],
  values: Values,
  given: GivenValues,
): void {
  const listen = given.get("listen");
  const [port, bind] = ["port", "bind"].map((name) => {
    const part = given.get(name);
    if (part === undefined || listen === undefined || part.rank > listen.rank) return part;
    given.note(`${name} (${part.source})`, `overridden by ${listen.source}`);
    return undefined;
  });
  const host = bind === undefined ? values.listen.host : mainHostOf(values.bind);
  values.listen = { host, port: port === undefined ? values.listen.port : values.port };
  if (bind === undefined) values.bind = host;
  const source = [...new Set([bind, port].flatMap((part) => part?.source ?? []))].join(", ");
  if (source !== "") given.set("listen", { value: values.listen, source, rank: ranks.file });

  const mode = directives.findLast(({ name }) => name === "protected-mode");
  const isUnprotected = mode !== undefined && /^(?:no|false|0)$/i.test(mode.args[0] ?? "");
  if (bind === undefined && listen === undefined && directives.length > 0) {
    const text =
      "not set, so only this machine can connect; `bind *` listens on all addresses, as Redis does by default";
    // Without one of these, Redis' protected mode also admits only local clients.
    if (isUnprotected || directives.some(({ name }) => name === "requirepass"))
      given.warnings.push(`bind: ${text}`);
    else given.note("bind", text);
  }
  // `insecure` also lifts the protection of the peer port, so it is set only if clients need it.
  const needsCertificate = values.tlsAuthClients === "yes" && values.tlsPlain !== "yes";
  if (isUnprotected && (requiresPassword(values) || needsCertificate || given.has("insecure")))
    given.note(mode.name, "not needed; clients have to authenticate, or insecure is set");
  else if (isUnprotected) {
    values.insecure = true;
    given.set("insecure", { ...mode, value: true });
  }
  if (bind !== undefined && !isLoopback(host)) keepPeerPortLocal(bind, values, given);
}

/** Returns the address of `bind` that the node advertises and checks for exposure: the most widely reachable one. */
function mainHostOf(bind: string): string {
  const addresses = bindAddressesOf(bind).toSorted((a, b) => Number(a.isOptional) - Number(b.isOptional));
  const hosts = addresses.map(({ host }) => host);
  return hosts.find(isWildcardHost) ?? hosts.find((host) => !isLoopback(host)) ?? hosts[0]!;
}

/** A single Redis has no port for other members, so its `bind` must not expose one. */
function keepPeerPortLocal(bind: Origin, values: Values, given: GivenValues): void {
  if (given.isClustered || given.has("peer-listen", "peer-announce", "cluster-secret", "tls-cluster")) return;
  values.peerListen = { host: "127.0.0.1", port: 0 };
  given.set("peer-listen", {
    value: values.peerListen,
    source: `implied by ${bind.source}`,
    rank: ranks.implied,
  });
  if (!given.isOn("memory", "cache"))
    given.note("peer-listen", "set to 127.0.0.1:0; set cluster-secret to let members on other machines join");
}
