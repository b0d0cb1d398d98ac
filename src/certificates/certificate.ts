import {
  createHash,
  createPrivateKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  sign,
  X509Certificate,
} from "node:crypto";
import { KvorumError } from "../base/errors.ts";
import { realWallMs } from "../platform/real-time.ts";
import { bits, der, integer, objectId, octets, sequence, set, text, time, yes } from "./der.ts";

/** A certificate with its private key, both in PEM. */
export interface CertificateWithKey {
  readonly name: string;
  readonly certificate: string;
  readonly key: string;
}

/** A certificate authority (CA), with the keys needed to sign certificates. */
export interface Authority extends CertificateWithKey {
  readonly privateKey: KeyObject;
  readonly publicKey: KeyObject;
}

const day = 86_400_000;
/** Extended key usage OIDs for TLS server and client authentication. */
const forServers = "1.3.6.1.5.5.7.3.1";
const forClients = "1.3.6.1.5.5.7.3.2";

/** Creates a self-signed certificate authority that is valid for `days`. */
export function makeAuthority(name: string, days: number): Authority {
  const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const own = { name, privateKey, publicKey };
  const caExtensions = [
    extension("2.5.29.19", sequence(yes), true),
    extension("2.5.29.15", bits(Buffer.from([0b0000_0110]), 1), true),
  ];
  return { ...own, certificate: certify(own, own, days, caExtensions), key: pemOf(privateKey) };
}

/**
 * Parses a CA certificate and its private key. Returns undefined unless it has the CA flag, the subject is
 * `CN=name` and the key is an EC key that matches the certificate. Throws KvorumError if it has expired.
 */
export function readAuthority(name: string, certificate: string, key: string): Authority | undefined {
  let read: X509Certificate;
  let privateKey: KeyObject;
  try {
    [read, privateKey] = [new X509Certificate(certificate), createPrivateKey(key)];
  } catch {
    return undefined;
  }
  const isOwn =
    read.ca &&
    read.subject === `CN=${name}` &&
    privateKey.asymmetricKeyType === "ec" &&
    read.checkPrivateKey(privateKey);
  if (!isOwn) return undefined;
  if (Date.parse(read.validTo) < realWallMs())
    throw new KvorumError(
      "ERR",
      `the CA expired on ${read.validTo}: create new certificates in an empty directory`,
    );
  return { name, certificate, key, privateKey, publicKey: read.publicKey };
}

/**
 * Creates a server or client certificate. `hosts` lists the server's host names and IP addresses, and is
 * empty for a client.
 */
export function makeCertificate(
  authority: Authority,
  name: string,
  hosts: readonly string[],
  days: number,
): CertificateWithKey {
  const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const extensions = [
    extension("2.5.29.19", sequence(), true),
    extension("2.5.29.15", bits(Buffer.from([0b1000_0000]), 7), true),
    extension(
      "2.5.29.37",
      sequence(...(hosts.length === 0 ? [] : [objectId(forServers)]), objectId(forClients)),
    ),
    ...(hosts.length === 0 ? [] : [extension("2.5.29.17", sequence(...hosts.map(alternativeName)))]),
  ];
  return {
    name,
    certificate: certify(authority, { name, publicKey }, days, extensions),
    key: pemOf(privateKey),
  };
}

/** Encodes and signs an X.509 v3 certificate (RFC 5280). */
function certify(
  issuer: Pick<Authority, "name" | "privateKey" | "publicKey">,
  subject: Pick<Authority, "name" | "publicKey">,
  days: number,
  extensions: readonly Buffer[],
): string {
  const now = realWallMs();
  const algorithm = sequence(objectId("1.2.840.10045.4.3.2"));
  const keyIds = [
    extension("2.5.29.14", octets(keyId(subject.publicKey))),
    extension("2.5.29.35", sequence(der(0x80, keyId(issuer.publicKey)))),
  ];
  const signed = sequence(
    der(0xa0, integer(Buffer.from([2]))),
    integer(Buffer.concat([Buffer.from([1]), randomBytes(15)])),
    algorithm,
    distinguished(issuer.name),
    // Backdate by one day, so that a machine with a slow clock accepts the certificate.
    sequence(time(new Date(now - day)), time(new Date(now + days * day))),
    distinguished(subject.name),
    subject.publicKey.export({ type: "spki", format: "der" }),
    der(0xa3, sequence(...extensions, ...keyIds)),
  );
  const signature = sign("sha256", signed, issuer.privateKey);
  const lines = sequence(signed, algorithm, bits(signature))
    .toString("base64")
    .match(/.{1,64}/g)!;
  return ["-----BEGIN CERTIFICATE-----", ...lines, "-----END CERTIFICATE-----", ""].join("\n");
}

function extension(id: string, value: Buffer, isCritical: boolean = false): Buffer {
  return sequence(objectId(id), ...(isCritical ? [yes] : []), octets(value));
}

function distinguished(name: string): Buffer {
  return sequence(set(sequence(objectId("2.5.4.3"), text(name))));
}

/** Encodes a subject alternative name: a DNS name or an IP address. */
function alternativeName(host: string): Buffer {
  if (host.includes(":")) return der(0x87, bytesOfIpv6(host));
  const isIpv4 = /^\d+(\.\d+){3}$/.test(host);
  return isIpv4 ? der(0x87, Buffer.from(host.split(".").map(Number))) : der(0x82, Buffer.from(host));
}

function bytesOfIpv6(host: string): Buffer {
  const [front, back] = host.split("::").map((half) => half.split(":").filter((group) => group !== ""));
  const missing = back === undefined ? 0 : 8 - front!.length - back.length;
  const groups = [...front!, ...Array<string>(missing).fill("0"), ...(back ?? [])];
  return Buffer.from(groups.map((group) => group.padStart(4, "0")).join(""), "hex");
}

function keyId(key: KeyObject): Buffer {
  return createHash("sha1")
    .update(key.export({ type: "spki", format: "der" }))
    .digest();
}

function pemOf(key: KeyObject): string {
  return key.export({ type: "pkcs8", format: "pem" }) as string;
}
