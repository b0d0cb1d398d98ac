import { join } from "node:path";
import type { Command } from "commander";
import { limits } from "../../base/limits.ts";
import { refuseExisting } from "../../log/new-file.ts";
import { systemDisk } from "../../platform/disk/disk-system.ts";
import { systemFiles } from "../../platform/disk/files.ts";
import { type Certified, makeAuthority, makeCertificate } from "../certificates/certificate.ts";
import { UsageError } from "../failure.ts";
import { write } from "../print/output.ts";

interface CertOptions {
  readonly host: string;
  readonly user: string;
  readonly days: string;
}

/** Members know each other by this name in their certificate. */
const memberName = "kvorum node";

export function addCertCommand(program: Command): void {
  program
    .command("cert <directory>")
    .description("Make certificates for TLS: an authority, one for all nodes, and one for a user")
    .option(
      "--host <HOSTS>",
      "names and addresses of the nodes, separated by commas",
      "localhost,127.0.0.1,::1",
    )
    .option("--user <NAME>", "the user whom the client's certificate names", "default")
    .option("--days <NUMBER>", "how long they are good", "365")
    .addHelpText(
      "after",
      `
For tests and small clusters: keep ca.key in a safe place, or have your own authority sign.

Example:
  kvorum cert ./certificates --host db1.example,db2.example,10.0.0.7`,
    )
    .action(makeCertificates);
}

async function makeCertificates(
  directory: string,
  { host, user, days: written }: CertOptions,
): Promise<void> {
  const days = Number(written);
  if (!/^\d+$/.test(written) || days < 1 || days > limits.certificateDaysMax)
    throw new UsageError(
      `--days: expected a number from 1 to ${limits.certificateDaysMax}, got "${written}"`,
    );
  if (user === memberName)
    throw new UsageError(`--user: "${user}" is the name of members; choose another one`);
  const authority = makeAuthority("kvorum authority", days);
  const hosts = host.split(",").map((name) => name.trim().replace(/^\[(.*)\]$/, "$1"));
  const files: readonly (readonly [name: string, of: Certified])[] = [
    ["ca", authority],
    ["node", makeCertificate(authority, memberName, hosts, days)],
    ["client", makeCertificate(authority, user, [], days)],
  ];
  await systemDisk.makeDirectory(directory);
  for (const [name] of files)
    for (const ending of ["crt", "key"])
      await refuseExisting(systemDisk, join(directory, `${name}.${ending}`));
  for (const [name, { certificate, key }] of files) {
    systemFiles.writePrivate(join(directory, `${name}.crt`), certificate);
    systemFiles.writePrivate(join(directory, `${name}.key`), key);
  }
  await write(process.stdout, explanation(directory));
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
