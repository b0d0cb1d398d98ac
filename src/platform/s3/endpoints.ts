import { KvorumError } from "../../base/errors.ts";
import { withoutCredentials } from "../net/url-credentials.ts";

/** The domains of the AWS partitions that do not use amazonaws.com, by the prefix of their regions. */
const domains: readonly (readonly [prefix: string, domain: string])[] = [
  ["cn-", "amazonaws.com.cn"],
  ["eusc-", "amazonaws.eu"],
];

/** Returns the URL of a bucket, ending with "/". An empty `endpoint` selects AWS. */
export function bucketUrl(bucket: string, endpoint: string, region: string): URL {
  if (endpoint !== "") return bucketAt(bucket, configuredUrl(endpoint, "S3"));
  const host = awsHost("s3", region);
  // Use path-style URLs for a bucket name with dots, which the AWS wildcard certificate does not cover.
  return new URL(bucket.includes(".") ? `https://${host}/${bucket}/` : `https://${bucket}.${host}/`);
}

/** The FIPS endpoints of AWS support only virtual-hosted URLs. Other servers may support only path-style ones. */
function bucketAt(bucket: string, server: URL): URL {
  const hostname = server.hostname.replace(`${bucket}.s3-fips`, "s3-fips");
  if (!/^s3-fips[.-].+\.amazonaws\.com$/.test(hostname)) return new URL(`${bucket}/`, server);
  if (bucket.includes("."))
    throw new KvorumError(
      "ERR",
      `the certificate of ${hostname} does not cover the bucket ${bucket}: use a bucket without dots in its name`,
    );
  return Object.assign(new URL(server), { hostname: `${bucket}.${hostname}` });
}

const ecsHost = "169.254.170.2";
/** The hosts besides 127.0.0.0/8 that may issue credentials without TLS: loopback, and the ECS and EKS agents. */
const localHosts: readonly string[] = ["localhost", "[::1]", ecsHost, "169.254.170.23", "[fd00:ec2::23]"];

/** Returns the URL of a container's credentials. Throws `KvorumError` if they would cross a network unencrypted. */
export function containerUrl(relativeUri: string, fullUri: string): URL {
  // Without the slash, the value could change the host.
  if (relativeUri.startsWith("/")) return new URL(`http://${ecsHost}${relativeUri}`);
  if (relativeUri !== "")
    throw new KvorumError(
      "ERR",
      "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI: expected a path that starts with /",
    );
  if (URL.canParse(fullUri)) {
    const url = new URL(fullUri);
    const isLocal = localHosts.includes(url.hostname) || /^127(?:\.\d+){3}$/.test(url.hostname);
    if (url.protocol === "https:" || (url.protocol === "http:" && isLocal)) return url;
  }
  throw new KvorumError(
    "ERR",
    "AWS_CONTAINER_CREDENTIALS_FULL_URI: expected https://…, or http://… with a loopback address or that of the ECS or EKS agent",
  );
}

/** Returns the URL of the Security Token Service. An empty `endpoint` selects the regional one of AWS. */
export function stsUrl(endpoint: string, region: string): URL {
  return endpoint === "" ? new URL(`https://${awsHost("sts", region)}/`) : configuredUrl(endpoint, "STS");
}

function awsHost(service: string, region: string): string {
  // Other characters could change the domain that receives the credentials.
  if (!/^[a-z0-9]+(?:-[a-z0-9]+)*$/.test(region))
    throw new KvorumError("ERR", `AWS_REGION: expected a region such as eu-west-1, got ${region}`);
  const domain = domains.find(([prefix]) => region.startsWith(prefix))?.[1] ?? "amazonaws.com";
  return `${service}.${region}.${domain}`;
}

function configuredUrl(endpoint: string, service: string): URL {
  if (/^https?:/.test(endpoint) && URL.canParse(endpoint)) return new URL(endpoint.replace(/\/*$/, "/"));
  throw new KvorumError(
    "ERR",
    `AWS_ENDPOINT_URL_${service} or AWS_ENDPOINT_URL: expected http://… or https://…, got ${withoutCredentials(endpoint)}`,
  );
}
