import type { TlsOptions } from "../../platform/net/net-connect.ts";
import { OptionNames, wrongOption } from "./option-names.ts";

/** The names of all options for TLS. The compiler rejects this list if one is missing. */
const names = Object.keys({
  ALPNCallback: 0,
  ALPNProtocols: 0,
  allowPartialTrustChain: 0,
  ca: 0,
  cert: 0,
  certificateCompression: 0,
  checkServerIdentity: 0,
  ciphers: 0,
  clientCertEngine: 0,
  crl: 0,
  dhparam: 0,
  ecdhCurve: 0,
  honorCipherOrder: 0,
  key: 0,
  maxVersion: 0,
  minVersion: 0,
  passphrase: 0,
  pfx: 0,
  privateKeyEngine: 0,
  privateKeyIdentifier: 0,
  rejectUnauthorized: 0,
  secureContext: 0,
  secureOptions: 0,
  secureProtocol: 0,
  servername: 0,
  sessionIdContext: 0,
  sessionTimeout: 0,
  sigalgs: 0,
  ticketKeys: 0,
} satisfies Record<keyof TlsOptions | "ALPNCallback" | "secureContext", 0>);

/** Less common `tls.connect` options, listed so that they are not reported as misspellings. */
const rare = (
  "autoSelectFamily autoSelectFamilyAttemptTimeout enableTrace family hints host localAddress localPort lookup minDHSize path " +
  "port pskCallback requestCert session socket timeout"
).split(" ");

export const optionsOfTls: OptionNames = new OptionNames(names, rare);

/**
 * Returns the options for `tls.connect`, or undefined if TLS is off. Throws `KvClientError` ERR if a name
 * looks misspelled. Other unknown names are passed through, since a later Node.js version may support them.
 */
export function tlsOf(given: unknown = false): TlsOptions | undefined {
  if (given === false) return undefined;
  if (given === true) return {};
  if (typeof given !== "object") throw wrongOption("tls", "true, false or options of tls.connect", given);
  optionsOfTls.checkSpelling(given as object);
  return given as TlsOptions;
}
