import {
  createCipheriv,
  createDecipheriv,
  createECDH,
  createHash,
  createHmac,
  randomBytes,
} from "node:crypto";

const [alert, handshake, applicationData] = [21, 22, 23];
const [hash, cipher, hashBytes, tagBytes, headerBytes] = ["sha384", "aes-256-gcm", 48, 16, 5] as const;
const finished = 20;
const nothing: Buffer = Buffer.alloc(0);
const zeros = Buffer.alloc(hashBytes);

const hex = (text: string): Buffer => Buffer.from(text, "hex");
const digest = (parts: readonly Buffer[]): Buffer => createHash(hash).update(Buffer.concat(parts)).digest();
const hmac = (key: Buffer, data: Buffer): Buffer => createHmac(hash, key).update(data).digest();
const header = (type: number, length: number): Buffer => Buffer.from([type, 3, 3, length >> 8, length]);

/** Prefixes `parts` with their total length, in a field of `fieldBytes`. */
function vector(fieldBytes: number, ...parts: Buffer[]): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(fieldBytes), ...parts]);
  bytes.writeUIntBE(bytes.length - fieldBytes, 0, fieldBytes);
  return bytes;
}

/** HKDF-Expand-Label of RFC 8446, for at most one hash length. */
function expand(
  secret: Buffer,
  label: string,
  context: Buffer = nothing,
  length: number = hashBytes,
): Buffer {
  const info = [Buffer.from([0, length]), vector(1, Buffer.from(`tls13 ${label}`)), vector(1, context)];
  return hmac(secret, Buffer.concat([...info, Buffer.from([1])])).subarray(0, length);
}

const emptyHash = digest([]);
const handshakeSalt = expand(hmac(zeros, zeros), "derived", emptyHash);
/** With the private key 1, the shared secret is the X coordinate of the server's public key. */
const ownKey = createECDH("prime256v1");
ownKey.setPrivateKey(Buffer.from([1]));
const helloBody = [
  ...[hex("0303"), randomBytes(32), vector(1)], // Legacy version, random, no session ID.
  ...[hex("00021302"), hex("0100")], // TLS_AES_256_GCM_SHA384, no compression.
  vector(
    2,
    hex("002b0003020304"), // supported_versions: TLS 1.3
    hex("000a000400020017"), // supported_groups: P-256
    hex("000d000400020403"), // signature_algorithms: ECDSA with P-256
    hex("002d00020101"), // psk_key_exchange_modes, so that the server issues session tickets
    hex("0033"), // key_share
    vector(2, vector(2, hex("0017"), vector(2, ownKey.getPublicKey()))),
  ),
];
const hello = Buffer.concat([hex("01"), vector(3, ...helloBody)]);

/** The first bytes that a `LightTls` client sends. */
export const clientHello: Buffer = Buffer.concat([header(handshake, hello.length), hello]);

/** Encrypts or decrypts the records of one direction. */
class TrafficKey {
  readonly secret: Buffer;
  readonly #key: Buffer;
  readonly #iv: Buffer;
  #sequence = 0;

  constructor(secret: Buffer) {
    this.secret = secret;
    this.#key = expand(secret, "key", nothing, 32);
    this.#iv = expand(secret, "iv", nothing, 12);
  }

  encrypt(type: number, content: Buffer): Buffer {
    const head = header(applicationData, content.length + 1 + tagBytes);
    const aes = createCipheriv(cipher, this.#key, this.#nextNonce()).setAAD(head);
    const body = aes.update(Buffer.concat([content, Buffer.from([type])]));
    return Buffer.concat([head, body, aes.final(), aes.getAuthTag()]);
  }

  /** Returns the content of a record, followed by one byte for its type. */
  decrypt(record: Buffer): Buffer {
    const aes = createDecipheriv(cipher, this.#key, this.#nextNonce());
    aes.setAAD(record.subarray(0, headerBytes)).setAuthTag(record.subarray(-tagBytes));
    return Buffer.concat([aes.update(record.subarray(headerBytes, -tagBytes)), aes.final()]);
  }

  #nextNonce(): Buffer {
    const nonce = Buffer.from(this.#iv);
    nonce.writeInt32BE(nonce.readInt32BE(8) ^ this.#sequence++, 8);
    return nonce;
  }
}

/**
 * An insecure TLS 1.3 client for load generators. A handshake costs a client of `node:tls` more CPU time than the server,
 * so one process cannot saturate a server. This client needs no public key operation, because its key is trivial and it
 * ignores the certificate. The server still executes a full handshake.
 */
export class LightTls {
  readonly #transcript: Buffer[] = [hello];
  #unread = nothing;
  #secret = nothing;
  #keys: { readonly client: TrafficKey; readonly server: TrafficKey } | undefined;
  #isSecure = false;

  /** Processes bytes from the server. Returns the handshake bytes to send, and the decrypted application data. */
  receive(bytes: Buffer): { readonly toSend: Buffer; readonly data: Buffer } {
    let [toSend, data] = [nothing, nothing];
    let rest = Buffer.concat([this.#unread, bytes]);
    while (rest.length >= headerBytes && rest.length >= headerBytes + rest.readUInt16BE(3)) {
      const record = rest.subarray(0, headerBytes + rest.readUInt16BE(3));
      rest = rest.subarray(record.length);
      if (record[0] === alert) throw new Error(`the server sent TLS alert ${record.at(-1)}`);
      if (record[0] === handshake) this.#receiveHello(record.subarray(headerBytes));
      if (record[0] !== applicationData) continue;
      const plain = this.#keys!.server.decrypt(record);
      const content = plain.subarray(0, -1);
      if (plain.at(-1) === applicationData) data = Buffer.concat([data, content]);
      if (plain.at(-1) !== handshake || this.#isSecure) continue;
      this.#transcript.push(content);
      // OpenSSL starts a new record for each message.
      if (content[0] === finished) toSend = this.#finish();
    }
    this.#unread = rest;
    return { toSend, data };
  }

  /** Call it only after `receive` has returned bytes to send, which complete the handshake. */
  encrypt(data: Buffer): Buffer {
    return this.#keys!.client.encrypt(applicationData, data);
  }

  #receiveHello(message: Buffer): void {
    this.#transcript.push(message);
    // The key_share extension with an uncompressed P-256 point.
    const prefix = hex("003300450017004104");
    const x = message.indexOf(prefix) + prefix.length;
    this.#secret = hmac(handshakeSalt, message.subarray(x, x + 32));
    this.#deriveKeys("hs", digest(this.#transcript));
  }

  #finish(): Buffer {
    const { client } = this.#keys!;
    const transcript = digest(this.#transcript);
    const proof = hmac(expand(client.secret, "finished"), transcript);
    this.#secret = hmac(expand(this.#secret, "derived", emptyHash), zeros);
    this.#deriveKeys("ap", transcript);
    this.#isSecure = true;
    return client.encrypt(handshake, Buffer.concat([Buffer.from([finished]), vector(3, proof)]));
  }

  #deriveKeys(stage: "hs" | "ap", transcript: Buffer): void {
    const key = (side: string): TrafficKey =>
      new TrafficKey(expand(this.#secret, `${side} ${stage} traffic`, transcript));
    this.#keys = { client: key("c"), server: key("s") };
  }
}
