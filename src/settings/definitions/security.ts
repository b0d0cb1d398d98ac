import { limits } from "../../base/limits.ts";
import type { Definition } from "../definition.ts";
import * as types from "../types.ts";

/** Settings for authentication and TLS. */
export class SecuritySettings {
  readonly requirepass: Definition<string> = {
    name: "requirepass",
    type: types.secret,
    default: "",
    scope: "node",
    placeholder: "PASSWORD",
    isSecret: true,
    help: "password that clients must send; prefer the environment variable",
  };
  readonly aclFile: Definition<string> = {
    name: "aclfile",
    type: types.file,
    default: "",
    scope: "start",
    isHomeOnly: true,
    isHidden: false,
    help: "file of users in Redis' format, for ACL LOAD and ACL SAVE; loaded at startup if it has changed; empty: none",
  };
  readonly tlsCertFile: Definition<string> = {
    name: "tls-cert-file",
    type: types.file,
    default: "",
    scope: "node",
    help: "this node's certificate in PEM format; enables TLS on all ports; renewed files are reloaded without a restart",
  };
  readonly tlsKeyFile: Definition<string> = {
    name: "tls-key-file",
    type: types.file,
    default: "",
    scope: "node",
    help: "private key of the certificate in PEM format",
  };
  readonly tlsKeyFilePass: Definition<string> = {
    name: "tls-key-file-pass",
    type: types.secret,
    default: "",
    scope: "start",
    placeholder: "PASSWORD",
    isSecret: true,
    help: "passphrase of encrypted private keys; prefer the environment variable",
  };
  readonly tlsCaCertFile: Definition<string> = {
    name: "tls-ca-cert-file",
    type: types.file,
    default: "",
    scope: "node",
    help: "CA certificates in PEM format for verifying clients and members",
  };
  readonly tlsAuthClients: Definition<"no" | "optional" | "yes"> = {
    name: "tls-auth-clients",
    type: types.oneOf(["no", "optional", "yes"]),
    default: "no",
    scope: "node",
    help: "whether TLS clients must present a certificate: no, optional or yes",
  };
  readonly tlsAuthClientsUser: Definition<"cn" | "off"> = {
    name: "tls-auth-clients-user",
    type: types.oneOf(["cn", "off"]),
    default: "cn",
    scope: "start",
    help: "cn: a client certificate authenticates the user given by its common name; off: the password is still required",
  };
  readonly tlsPlain: Definition<"yes" | "local" | "no"> = {
    name: "tls-plain",
    type: types.oneOf(["yes", "local", "no"]),
    default: "local",
    scope: "start",
    help: "which clients may connect without TLS when a certificate is set: yes (all), local (on this machine) or no; the default acts as no while certificates are a user's only authentication",
  };
  readonly tlsCluster: Definition<"no" | "optional" | "yes"> = {
    name: "tls-cluster",
    type: types.oneOf(["no", "optional", "yes"]),
    default: "no",
    scope: "node",
    help: "whether members connect to each other with mutual TLS: no, optional (if the other member supports it) or yes",
  };
  readonly tlsPeerCertFile: Definition<string> = {
    name: "tls-peer-cert-file",
    type: types.file,
    default: "",
    scope: "start",
    help: "certificate for connections between members; empty: tls-cert-file",
  };
  readonly tlsPeerKeyFile: Definition<string> = {
    name: "tls-peer-key-file",
    type: types.file,
    default: "",
    scope: "start",
    help: "private key of that certificate; empty: tls-key-file",
  };
  readonly tlsPeerCaCertFile: Definition<string> = {
    name: "tls-peer-ca-cert-file",
    type: types.file,
    default: "",
    scope: "start",
    help: "CA certificates for verifying members; empty: tls-ca-cert-file",
  };
  readonly tlsMemberNames: Definition<string> = {
    name: "tls-member-names",
    type: { ...types.text(/^[^\0]{0,4096}$/, "names, separated by commas"), separator: "," },
    default: "",
    scope: "start",
    placeholder: "NAMES",
    help: "comma-separated names (CN, DNS or IP) in members' certificates, where * matches any text and @servers any server certificate; empty: the CN of this node's certificate",
  };
  readonly insecure: Definition<boolean> = {
    name: "insecure",
    type: types.boolean,
    default: "false",
    scope: "start",
    help: "allow other machines to connect without a password",
  };
  readonly acllogMaxLen: Definition<number> = {
    name: "acllog-max-len",
    type: types.integer(0, limits.slowlogEntriesMax),
    cap: limits.slowlogEntriesMax,
    default: "128",
    scope: "node",
    help: "number of entries that ACL LOG keeps",
  };
  readonly debugCommand: Definition<"no" | "local" | "yes"> = {
    name: "enable-debug-command",
    isHidden: false,
    type: types.oneOf(["no", "local", "yes"]),
    default: "no",
    scope: "start",
    help: "which clients may use the DEBUG subcommands that Redis' tests need: no, local (on this machine) or yes",
  };
}
