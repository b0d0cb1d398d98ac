import assert from "node:assert/strict";
import { test } from "node:test";
import { bucketUrl, containerUrl, stsUrl } from "./endpoints.ts";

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

test("a FIPS endpoint has the bucket in its host name", () => {
  for (const name of ["s3-fips.us-east-2", "s3-fips.dualstack.us-east-2", "s3-fips-us-gov-west-1"]) {
    const host = `${name}.amazonaws.com`;
    for (const endpoint of [`https://${host}`, `https://backups.${host}/`])
      assert.equal(bucketUrl("backups", endpoint, "us-east-2").href, `https://backups.${host}/`);
    assert.throws(() => bucketUrl("my.backups", `https://${host}`, "us-east-2"), /without dots/);
  }
  assert.equal(bucketUrl("backups", "https://s3-fips.example", "").href, "https://s3-fips.example/backups/");
});

test("container credentials need TLS, except from loopback and the ECS and EKS agents", () => {
  for (const path of ["/v2/credentials/1?a=b", "//other.example/"])
    assert.equal(containerUrl(path, "http://localhost/").href, `http://169.254.170.2${path}`);
  for (const path of ["3/v1", "@other.example/"])
    assert.throws(() => containerUrl(path, ""), /starts with \//);
  const hosts = ["127.1.2.3:81", "localhost", "[::1]", "169.254.170.2", "169.254.170.23", "[fd00:ec2::23]"];
  for (const url of ["https://other.example/", ...hosts.map((host) => `http://${host}/v1`)])
    assert.equal(containerUrl("", url).href, url);
  const others = ["10.0.0.1", "169.254.170.24", "127.0.0.1.example", "localhost@other.example"];
  for (const url of ["/v1", "ftp://localhost/", ...others.map((host) => `http://${host}/`)])
    assert.throws(() => containerUrl("", url), /FULL_URI: expected https/);
});
