import assert from "node:assert/strict";
import { test } from "node:test";
import { withoutCredentials, withoutCredentialsOf } from "../../src/platform/net/url-credentials.ts";
import { bucketUrl } from "../../src/platform/s3/endpoints.ts";
import { redact } from "../../src/settings/secret-arguments.ts";
import { configure, type Sources } from "../support/settings.ts";

const logins = ["u:Zq9@", "Zq9@", "u:a/Zq9@", "u:Zq9?Zq9@", "u:Zq9@Zq9@", 'u:"Zq9$&@'];
const addresses = [...logins.map((login) => `${login}host:1`), "host:1/?key=Zq9", "host:1/?to=a@b&key=Zq9"];
const urls = ["", "https://", "s3://", "redis://"].flatMap((scheme) =>
  addresses.map((rest) => scheme + rest),
);

async function assertHidden(sources: Sources): Promise<void> {
  const { changed, errors, warnings, notes } = await configure(sources);
  assert.doesNotMatch(JSON.stringify([changed, errors, warnings, notes]), /Zq9/);
}

test("a URL keeps its scheme, address and path", () => {
  assert.equal(withoutCredentials("https://u:p@host:1/a?key=b"), "https://…@host:1/a?…");
  assert.equal(withoutCredentials("https://host:1/a"), "https://host:1/a");
});

test("neither the values of settings nor messages about them show the credentials of a URL", async () => {
  for (const url of urls) {
    for (const name of ["otlp-endpoint", "join", "cluster"]) await assertHidden({ flags: { [name]: url } });
    await assertHidden({ foreign: `--listen-client-urls ${url} --initial-cluster a=${url}` });
    if (url.includes("://")) await assertHidden({ flags: { "backup-dir": url } });
  }
  await assertHidden({ flags: { listen: "--requirepass=Zq9" } });
  await assertHidden({ files: { main: "user app on (~a >Zq9)" } });
});

test("errors and command logs do not show them either", () => {
  for (const url of urls.filter((each) => each.includes("://"))) {
    const texts = [
      withoutCredentialsOf([`--from=${url}`], `${url.replace("//", "/")}: got ${JSON.stringify(url)}`),
      ...redact(["CONFIG", "SET", "otlp-endpoint", url]),
    ];
    assert.doesNotMatch(texts.join(), /Zq9/);
  }
  assert.throws(() => bucketUrl("bucket", "u:Zq9@host", ""), /got …@host$/);
});
