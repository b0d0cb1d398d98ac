import assert from "node:assert/strict";
import { test } from "node:test";
import { bucketUrl, stsUrl } from "./endpoints.ts";

test("AWS endpoints are in the domain of the region's partition", () => {
  for (const host of [
    "us-east-1.amazonaws.com",
    "us-gov-west-1.amazonaws.com",
    "cn-north-1.amazonaws.com.cn",
    "cn-northwest-1.amazonaws.com.cn",
    "eusc-de-east-1.amazonaws.eu",
  ]) {
    const region = host.split(".")[0]!;
    assert.equal(bucketUrl("backups", "", region).href, `https://backups.s3.${host}/`);
    assert.equal(bucketUrl("my.backups", "", region).href, `https://s3.${host}/my.backups/`);
    assert.equal(stsUrl("", region).href, `https://sts.${host}/`);
  }
});

test("a configured endpoint keeps its path and accepts any region", () => {
  assert.equal(
    bucketUrl("backups", "http://127.0.0.1:9000/s3//", "Rack_1").href,
    "http://127.0.0.1:9000/s3/backups/",
  );
  assert.equal(stsUrl("http://127.0.0.1:9000", "cn-north-1").href, "http://127.0.0.1:9000/");
});

test("an invalid region or endpoint is rejected", () => {
  assert.throws(() => stsUrl("", "eu-west-1/"), /AWS_REGION: expected a region/);
  assert.throws(
    () => stsUrl("sts:9000", "eu-west-1"),
    /AWS_ENDPOINT_URL_STS or AWS_ENDPOINT_URL: expected http/,
  );
});
