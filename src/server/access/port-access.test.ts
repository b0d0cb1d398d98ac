import assert from "node:assert/strict";
import { test } from "node:test";
import type { TlsInfo } from "../../platform/net/tls-port.ts";
import type { ServerSettings } from "../../settings/settings.ts";
import type { ServerContext } from "../context.ts";
import { Passwords } from "./passwords.ts";
import { accessDescriber, accessDifference } from "./port-access.ts";

test("each access setting in which a member differs is found", async () => {
  const own = { requirepass: "secret", tlsAuthClients: "yes", tlsPlain: "no", tlsAuthClientsUser: "off" };
  const passwords = new Passwords();
  const tlsOf = (ca: string) => (ca === "" ? undefined : ({ certificates: { options: { ca } } } as TlsInfo));
  const differenceWith = async (changes: Partial<typeof own>, ca = "A"): Promise<string | undefined> => {
    const member = await accessDescriber({
      settings: { ...own, ...changes },
      access: { passwords, needsPassword: changes.requirepass !== "", requirepass: {} },
      replica: { store: { settings: new Map() } },
      parts: { tls: tlsOf(ca) },
    } as unknown as ServerContext)();
    return accessDifference(member, own as ServerSettings, tlsOf("A"), passwords);
  };
  assert.equal(await differenceWith({}), undefined);
  assert.equal(await differenceWith({ requirepass: "" }), "requirepass");
  assert.equal(await differenceWith({ requirepass: "other" }), "requirepass");
  assert.equal(await differenceWith({}, ""), "tls-cert-file");
  assert.equal(await differenceWith({}, "B"), "tls-ca-cert-file");
  assert.equal(await differenceWith({ tlsAuthClients: "optional" }), "tls-auth-clients");
  assert.equal(await differenceWith({ tlsAuthClientsUser: "cn" }), "tls-auth-clients-user");
  assert.equal(await differenceWith({ tlsPlain: "yes" }), "tls-plain");
});
