import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { makeAuthority, makeCertificate } from "../../src/certificates/certificate.ts";
import { testFaults } from "./status-faults.ts";

testFaults({
  "a hung machine": {
    begin: (site, id) => site.pause(id),
    problems: /^ID does not answer$/,
    mayStop: false,
    remedy: (site, id) => site.resume(id),
  },
  "a hung disk": {
    begin: (site, id) => site.setFaults(id, { diskMs: 30_000 }),
    problems: /^ID: the disk does not complete writes$/,
    mayStop: false,
    remedy: (site, id) => site.setFaults(id, {}),
  },
  "a wrong clock": {
    begin: (site, id) => site.setFaults(id, { clockMs: -5_000 }),
    problems: /^ID: the clock differs from the other members'$/,
    mayStop: true,
    remedy: (site, id) => site.setFaults(id, {}),
  },
  "an expiring certificate": {
    begin(site, id) {
      // The certificate is backdated by a day, so a fifth of its lifetime is left.
      const { certificate, key } = makeCertificate(makeAuthority("ca", 1), id, ["localhost"], 0.25);
      writeFileSync(join(site.folder.path, `${id}.key`), key);
      writeFileSync(join(site.folder.path, `${id}.crt`), certificate);
    },
    problems: /^ID: a certificate expires soon$/,
    mayStop: true,
    remedy: (site, id) => site.renew(id, 365),
  },
  "too many clients": {
    async begin(site, id) {
      site.operator = await site.client(id);
      assert.equal(await site.operator.call("CONFIG", "SET", "maxclients", "1"), "OK");
    },
    problems: /^ID: new clients are rejected$/,
    mayStop: true,
    async remedy({ operator }) {
      using client = operator!;
      assert.equal(await client.call("CONFIG", "SET", "maxclients", "100"), "OK");
    },
  },
});
