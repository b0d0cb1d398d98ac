import { X509Certificate } from "node:crypto";
import { join } from "node:path";
import type { Command } from "commander";
import { KvorumError, UsageError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import {
  type CertificateWithKey,
  makeAuthority,
  makeCertificate,
  readAuthority,
} from "../../certificates/certificate.ts";
import { replaceTextFile } from "../../log/replace-file.ts";
import { systemDisk } from "../../platform/disk/disk-system.ts";
import { systemFiles } from "../../platform/disk/files.ts";
import { wholeNumberOf } from "../option-values.ts";
import { write } from "../print/output.ts";

interface CertOptions {
  readonly host?: string;
  readonly user?: string;
  readonly days: string;
  readonly renew?: true;
}

/** The common name by which members recognize each other's certificates. */
const memberName = "kvorum node";
const authorityName = "kvorum authority";
const defaultHosts = "localhost,127.0.0.1,::1";
/** The size limit for a PEM file, far above that of a certificate with many hosts. */
const pemBytesMax = 1_048_576;

export function addCertCommand(program: Command): void {
  program
    .command("cert <directory>")
    .option(
      "--host <HOSTS>",
      `names and addresses of the nodes, separated by commas (default: ${defaultHosts})`,
    )
    .option("--user <NAME>", 'the user named in the client certificate (default: "default")')
    .option("--days <NUMBER>", "validity period; the CA is valid for ten years", "365")
    .option("--renew", "replace the node certificate or, with --user, a user's certificate")
    .addHelpText(
      "after",
      `
For tests and small clusters: keep ca.key in a safe place, or use your own CA.

Examples:
  kvorum cert ./certificates --host db1.example,db2.example,10.0.0.7
  kvorum cert ./certificates --user shop    # another user of the same CA
  kvorum cert ./certificates --renew        # a new node.crt for the same hosts`,
    )
    .action(makeCertificates);
}

async function makeCertificates(directory: string, options: CertOptions): Promise<void> {
  const { host = defaultHosts, user = "default", days: written, renew } = options;
  const days = wholeNumberOf("--days", written, 1, limits.certificateDaysMax);
  if (user === memberName)
    throw new UsageError(`--user: "${user}" is reserved for cluster members; choose another one`);
  if (!renew) await systemDisk.makeDirectory(directory);
  if (renew || (await hasAny(directory, "ca", "node", "client"))) {
    await write(process.stdout, await issueCertificate(directory, options, days));
    return;
  }
  const authority = makeAuthority(authorityName, limits.certificateDaysMax);
  await save(join(directory, "ca"), authority);
  await save(join(directory, "node"), makeCertificate(authority, memberName, hostsIn(host), days));
  await save(join(directory, "client"), makeCertificate(authority, user, [], days));
  await write(process.stdout, explanation(directory));
}

/**
 * Issues a user certificate, or renews the node certificate, with the directory's existing CA. Returns the
 * text to print.
 */
async function issueCertificate(
  directory: string,
  { host, user, renew }: CertOptions,
  days: number,
): Promise<string> {
  if (user === undefined && !renew)
    throw new KvorumError(
      "ERR",
      `${directory} has certificates: add a user's with --user NAME, renew the nodes' with --renew, or choose another directory`,
    );
  if (user !== undefined && host !== undefined)
    throw new UsageError(
      "--host is for the node certificate and --user for a user certificate: create one at a time",
    );
  const read = (file: string): string => systemFiles.readText(join(directory, file), pemBytesMax);
  const authority = readAuthority(authorityName, read("ca.crt"), read("ca.key"));
  if (authority === undefined)
    throw new KvorumError(
      "ERR",
      `ca.crt and ca.key in ${directory} were not created by this command: issue the certificate with your own CA`,
    );
  const name = user === undefined ? "node" : `client-${encodeURIComponent(user)}`;
  const base = join(directory, name);
  if (!renew && (await hasAny(directory, name)))
    throw new KvorumError("ERR", `${base}.crt exists: replace it with --renew`);
  const hosts = user === undefined ? hostsIn(host ?? hostsOf(read("node.crt"))) : [];
  await save(base, makeCertificate(authority, user ?? memberName, hosts, days));
  const { validTo } = new X509Certificate(authority.certificate);
  const outlivesCa = Date.parse(validTo) < Date.now() + days * 86_400_000;
  const warning = outlivesCa ? `It is valid only until its CA expires on ${validTo}.\n` : "";
  return `Created ${base}.crt and ${base}.key, for ${user ?? hosts.join(", ")}.\n${warning}`;
}

/** Returns a certificate's subject alternative names in the format of --host. */
function hostsOf(certificate: string): string {
  return (new X509Certificate(certificate).subjectAltName ?? defaultHosts).replace(/DNS:|IP Address:/g, "");
}

function hostsIn(list: string): string[] {
  return list.split(",").map((name) => name.trim().replace(/^\[(.*)\]$/, "$1"));
}

/** Whether `directory` contains NAME.crt or NAME.key for any of the names. */
async function hasAny(directory: string, ...names: readonly string[]): Promise<boolean> {
  const files = await systemDisk.list(directory);
  return names.some((name) => files.includes(`${name}.crt`) || files.includes(`${name}.key`));
}

/** Writes `base`.crt and `base`.key. Neither is replaced until both are written, so a full disk leaves a matching pair. */
function save(base: string, { certificate, key }: CertificateWithKey): Promise<void> {
  return replaceTextFile(systemDisk, `${base}.crt`, certificate, {
    beforeRename: () => replaceTextFile(systemDisk, `${base}.key`, key),
  });
}

function explanation(directory: string): string {
  const at = (name: string): string => join(directory, name);
  return `Created in ${directory}: ca, node and client, each with .crt and .key.

Start each node with
  --tls-cert-file ${at("node.crt")} --tls-key-file ${at("node.key")} --tls-ca-cert-file ${at("ca.crt")}
  (add --tls-cluster yes for TLS between members)
and connect with
  redis-cli --tls --cacert ${at("ca.crt")}
`;
}
