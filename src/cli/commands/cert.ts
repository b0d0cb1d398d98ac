import { X509Certificate } from "node:crypto";
import { join } from "node:path";
import type { Command } from "commander";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { systemDisk } from "../../platform/disk/disk-system.ts";
import { systemFiles } from "../../platform/disk/files.ts";
import {
  type Certified,
  makeAuthority,
  makeCertificate,
  readAuthority,
} from "../certificates/certificate.ts";
import { UsageError } from "../failure.ts";
import { write } from "../print/output.ts";

interface CertOptions {
  readonly host?: string;
  readonly user?: string;
  readonly days: string;
  readonly renew?: true;
}

/** Members know each other by this name in their certificate. */
const memberName = "kvorum node";
const authorityName = "kvorum authority";
const usualHosts = "localhost,127.0.0.1,::1";
/** Far more than a certificate with all its hosts has. */
const pemBytesMax = 1_048_576;

export function addCertCommand(program: Command): void {
  program
    .command("cert <directory>")
    .description("Make certificates for TLS: an authority, one for all nodes, and one for a user")
    .option(
      "--host <HOSTS>",
      `names and addresses of the nodes, separated by commas (default: ${usualHosts})`,
    )
    .option("--user <NAME>", 'the user whom the client\'s certificate names (default: "default")')
    .option("--days <NUMBER>", "how long they are good; the authority is for ten years", "365")
    .option("--renew", "replace the certificate of the nodes, or with --user that of a user")
    .addHelpText(
      "after",
      `
For tests and small clusters: keep ca.key in a safe place, or have your own authority sign.

Examples:
  kvorum cert ./certificates --host db1.example,db2.example,10.0.0.7
  kvorum cert ./certificates --user shop    one more user, by the same authority
  kvorum cert ./certificates --renew        a new node.crt for the same hosts`,
    )
    .action(makeCertificates);
}

async function makeCertificates(directory: string, options: CertOptions): Promise<void> {
  const { host = usualHosts, user = "default", days: written, renew } = options;
  const days = Number(written);
  if (!/^\d+$/.test(written) || days < 1 || days > limits.certificateDaysMax)
    throw new UsageError(
      `--days: expected a number from 1 to ${limits.certificateDaysMax}, got "${written}"`,
    );
  if (user === memberName)
    throw new UsageError(`--user: "${user}" is the name of members; choose another one`);
  if (!renew) await systemDisk.makeDirectory(directory);
  if (renew || (await hasAny(directory, "ca", "node", "client"))) {
    await write(process.stdout, await makeOneMore(directory, options, days));
    return;
  }
  const authority = makeAuthority(authorityName, limits.certificateDaysMax);
  save(join(directory, "ca"), authority);
  save(join(directory, "node"), makeCertificate(authority, memberName, hostsIn(host), days));
  save(join(directory, "client"), makeCertificate(authority, user, [], days));
  await write(process.stdout, explanation(directory));
}

/** Has the authority of a directory sign the certificate of a user, or a new one for the nodes. Returns what to print. */
async function makeOneMore(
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
      "--host is for the certificate of the nodes, --user for a user's: make one at a time",
    );
  const read = (file: string): string => systemFiles.readText(join(directory, file), pemBytesMax);
  const authority = readAuthority(authorityName, read("ca.crt"), read("ca.key"));
  if (authority === undefined)
    throw new KvorumError(
      "ERR",
      `ca.crt and ca.key in ${directory} are no authority that this command has made: have your own authority sign`,
    );
  const name = user === undefined ? "node" : `client-${encodeURIComponent(user)}`;
  const base = join(directory, name);
  if (!renew && (await hasAny(directory, name)))
    throw new KvorumError("ERR", `${base}.crt exists: replace it with --renew`);
  const hosts = user === undefined ? hostsIn(host ?? hostsOf(read("node.crt"))) : [];
  save(base, makeCertificate(authority, user ?? memberName, hosts, days));
  const { validTo } = new X509Certificate(authority.certificate);
  const isOutlived = Date.parse(validTo) < Date.now() + days * 86_400_000;
  const warning = isOutlived ? `It is good only as long as its authority, until ${validTo}.\n` : "";
  return `Made ${base}.crt and ${base}.key, for ${user ?? hosts.join(", ")}.\n${warning}`;
}

/** The hosts of a certificate, as --host takes them. */
function hostsOf(certificate: string): string {
  return (new X509Certificate(certificate).subjectAltName ?? usualHosts).replace(/DNS:|IP Address:/g, "");
}

function hostsIn(list: string): string[] {
  return list.split(",").map((name) => name.trim().replace(/^\[(.*)\]$/, "$1"));
}

/** Whether a directory has the certificate or the key of one of these names. */
async function hasAny(directory: string, ...names: readonly string[]): Promise<boolean> {
  const files = await systemDisk.list(directory);
  return names.some((name) => files.includes(`${name}.crt`) || files.includes(`${name}.key`));
}

/** `base` is the path without the ending. */
function save(base: string, { certificate, key }: Certified): void {
  systemFiles.writePrivate(`${base}.crt`, certificate);
  systemFiles.writePrivate(`${base}.key`, key);
}

function explanation(directory: string): string {
  const at = (name: string): string => join(directory, name);
  return `Made in ${directory}: ca, node and client, each with .crt and .key.

Start each node with
  --tls-cert-file ${at("node.crt")} --tls-key-file ${at("node.key")} --tls-ca-cert-file ${at("ca.crt")}
and connect with
  redis-cli --tls --cacert ${at("ca.crt")}
`;
}
