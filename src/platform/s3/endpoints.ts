import { KvorumError } from "../../base/errors.ts";

/** The domains of the AWS partitions that do not use amazonaws.com, by the prefix of their regions. */
const domains: readonly (readonly [prefix: string, domain: string])[] = [
  ["cn-", "amazonaws.com.cn"],
  ["eusc-", "amazonaws.eu"],
];

/** Returns the URL of a bucket, ending with "/". An empty `endpoint` selects AWS. */
export function bucketUrl(bucket: string, endpoint: string, region: string): URL {
  if (endpoint !== "") return new URL(`${bucket}/`, configuredUrl(endpoint, "S3"));
  const host = awsHost("s3", region);
  // Use path-style URLs for a bucket name with dots, which the AWS wildcard certificate does not cover.
  return new URL(bucket.includes(".") ? `https://${host}/${bucket}/` : `https://${bucket}.${host}/`);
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
    `AWS_ENDPOINT_URL_${service} or AWS_ENDPOINT_URL: expected http://… or https://…, got ${endpoint}`,
  );
}
