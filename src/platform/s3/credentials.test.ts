import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import http, { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { systemClock } from "../clock.ts";
import { S3Bucket } from "./bucket.ts";
import { s3AccessOf } from "./location.ts";

type Respond = (response: ServerResponse) => void;

/** Starts a server for STS, container credentials and S3. It issues numbered keys that are valid for an hour. */
async function setUp(t: TestContext, variables: Readonly<Record<string, string>> = {}) {
  const state = { minute: 0, revoked: "", failure: undefined as Respond | undefined };
  const forms: Record<string, string>[] = [];
  let issued = 0;
  const server = createServer(async (request, response) => {
    const Expiration = new Date((state.minute + 60) * 60_000).toISOString();
    if (request.url === "/container") {
      if (state.failure !== undefined) return state.failure(response);
      const Token = request.headers.authorization ?? "anonymous";
      return response.end(
        JSON.stringify({ AccessKeyId: `key${++issued}`, SecretAccessKey: "secret", Token, Expiration }),
      );
    }
    if (request.url !== "/sts/") {
      const signer = `${/Credential=(\w+)/.exec(request.headers.authorization!)![1]} ${request.headers["x-amz-security-token"]}`;
      return signer === state.revoked
        ? failWith(400, "ExpiredToken")(response)
        : response.end(`<Key>${signer}</Key>`);
    }
    forms.push(Object.fromEntries(new URLSearchParams(await text(request))));
    if (state.failure !== undefined) return state.failure(response);
    return response.end(`<AccessKeyId>key${++issued}</AccessKeyId><SecretAccessKey>secret</SecretAccessKey>
      <SessionToken>session${issued}</SessionToken><Expiration>${Expiration}</Expiration>`);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const folder = mkdtempSync(join(tmpdir(), "kvorum-"));
  t.after(() => {
    server.close().closeAllConnections();
    rmSync(folder, { recursive: true });
  });
  const tokenFile = join(folder, "token");
  writeFileSync(tokenFile, "first+jwt\n");
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const access = s3AccessOf({
    AWS_ROLE_ARN: "arn:role",
    AWS_WEB_IDENTITY_TOKEN_FILE: tokenFile,
    AWS_ENDPOINT_URL: endpoint,
    AWS_ENDPOINT_URL_STS: `${endpoint}/sts`,
    AWS_CONTAINER_CREDENTIALS_FULL_URI: `${endpoint}/container`,
    AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: tokenFile,
    AWS_CONTAINER_AUTHORIZATION_TOKEN: "fixed",
    ...variables,
  });
  const bucket = new S3Bucket("backups", access!, {
    ...systemClock,
    wallMs: () => state.minute * 60_000,
    after: (_, task) => systemClock.after(0, task),
  });
  /** Sends an S3 request at a given time, and resolves with the key and session token that signed it. */
  const signerAt = async (minute: number): Promise<string> => {
    state.minute = minute;
    return String(await bucket.list(""));
  };
  return { state, forms, tokenFile, bucket, signerAt };
}

function failWith(status: number, code: string, message: string = ""): Respond {
  return (response) =>
    response.writeHead(status).end(`<Error><Code>${code}</Code><Message>${message}</Message></Error>`);
}

test("web identity keys are shared, and refreshed with the rotated token before they expire", async (t) => {
  const { forms, tokenFile, signerAt } = await setUp(t, { AWS_ROLE_SESSION_NAME: "pod-0" });
  await Promise.all([signerAt(0), signerAt(0)]);
  writeFileSync(tokenFile, "second");
  assert.deepEqual([await signerAt(54), await signerAt(56)], ["key1 session1", "key2 session2"]);
  const form = {
    Action: "AssumeRoleWithWebIdentity",
    Version: "2011-06-15",
    RoleArn: "arn:role",
    RoleSessionName: "pod-0",
  };
  assert.deepEqual(
    forms,
    ["first+jwt", "second"].map((WebIdentityToken) => ({ ...form, WebIdentityToken })),
  );
});

test("while STS fails, keys are used until they expire", async (t) => {
  const { state, forms, signerAt } = await setUp(t);
  await signerAt(0);
  state.failure = failWith(503, "ServiceUnavailable");
  assert.deepEqual(
    [await signerAt(59.8), await signerAt(59.9), forms.length],
    ["key1 session1", "key1 session1", 2],
  );
  await assert.rejects(signerAt(60), /refuses the role arn:role: ServiceUnavailable/);
  assert.equal(forms.length, 5);
  state.failure = undefined;
  assert.equal(await signerAt(60), "key2 session2");
});

test("keys that S3 rejects as expired are replaced", async (t) => {
  const { state, signerAt } = await setUp(t);
  state.revoked = await signerAt(0);
  assert.equal(await signerAt(1), "key2 session2");
});

test("static keys take precedence over a web identity", async (t) => {
  const { state, forms, signerAt } = await setUp(t, {
    AWS_ACCESS_KEY_ID: "own",
    AWS_SECRET_ACCESS_KEY: "secret",
  });
  state.revoked = await signerAt(0);
  await assert.rejects(signerAt(0), /ExpiredToken/);
  assert.deepEqual(forms, []);
});

test("failures of STS and of the token file are explained, without the token", async (t) => {
  const { state, tokenFile, signerAt } = await setUp(t);
  const failures: readonly (readonly [Respond, RegExp])[] = [
    [failWith(403, "AccessDenied", "bad first+jwt"), /AccessDenied: bad \[token]: check AWS_ROLE_ARN/],
    [(response) => response.end("<html>"), /returned no valid credentials/],
    [(response) => response.write(Buffer.alloc(2_000_000)), /returned no valid credentials/],
    [(response) => response.writeHead(307, { location: "/elsewhere" }).end(), /status 307/],
    [(response) => response.destroy(), /does not answer/],
  ];
  for (const [failure, message] of failures) {
    state.failure = failure;
    await assert.rejects(signerAt(0), message);
  }
  writeFileSync(tokenFile, "");
  await assert.rejects(signerAt(0), /AWS_WEB_IDENTITY_TOKEN_FILE: \S+ is empty/);
  rmSync(tokenFile);
  await assert.rejects(signerAt(0), /AWS_WEB_IDENTITY_TOKEN_FILE: .*token/);
});

test("closing the bucket aborts a request to STS", async (t) => {
  const { state, bucket, signerAt } = await setUp(t);
  state.failure = () => bucket.close();
  await assert.rejects(signerAt(0), /aborted/);
});

const container = { AWS_ROLE_ARN: "" };

test("container keys are refreshed with the rotated token file", async (t) => {
  const { tokenFile, signerAt } = await setUp(t, container);
  await signerAt(0);
  writeFileSync(tokenFile, "second");
  assert.deepEqual([await signerAt(54), await signerAt(56)], ["key1 first+jwt", "key2 second"]);
});

test("a container without a token file sends the token variable, if it is set", async (t) => {
  for (const token of ["fixed", ""]) {
    const { signerAt } = await setUp(t, {
      ...container,
      AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: "",
      AWS_CONTAINER_AUTHORIZATION_TOKEN: token,
    });
    assert.equal(await signerAt(0), `key1 ${token || "anonymous"}`);
  }
});

test("container credentials follow no redirect, and avoid the global agent, which may use a proxy", async (t) => {
  const { state, tokenFile, signerAt } = await setUp(t, container);
  const { mock } = t.mock.method(http.globalAgent as unknown as { addRequest(): void }, "addRequest");
  for (const [status, body] of [
    [307, ""],
    [401, "first+jwt"],
    [200, "null"],
    [200, '{"Token":1}'],
  ] as const) {
    state.failure = (response) => response.writeHead(status, { location: "/elsewhere" }).end(body);
    await assert.rejects(signerAt(0), new RegExp(`no valid credentials \\(status ${status}\\): check`));
  }
  assert.equal(mock.callCount(), 0);
  writeFileSync(tokenFile, "two\nlines");
  await assert.rejects(signerAt(0), /TOKEN_FILE: the token must be one line/);
});
