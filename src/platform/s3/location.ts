/** An S3 location: a bucket, and an object key or key prefix. */
export interface S3Location {
  readonly bucket: string;
  readonly key: string;
}

/** Credentials and endpoint for accessing a bucket. */
export interface S3Access {
  readonly keyId: string;
  readonly secret: string;
  /** Session token of temporary credentials; "" if none. */
  readonly sessionToken: string;
  /** Server URL, such as https://minio.example:9000; "" for the AWS endpoint of the region. */
  readonly endpoint: string;
  readonly region: string;
}

export function isS3(text: string): boolean {
  return /^s3:/i.test(text);
}

/** Parses "s3://bucket/folder/name". Returns undefined if the text does not have that form. */
export function parseS3Location(text: string): S3Location | undefined {
  const [, bucket, key = ""] = /^s3:\/\/([a-z0-9][a-z0-9.-]{1,61}[a-z0-9])(?:\/(.*))?$/.exec(text) ?? [];
  // "." and ".." would be interpreted as relative segments in the request URL.
  const isMisread = key.split("/").some((folder) => folder === "." || folder === "..");
  return bucket === undefined || isMisread ? undefined : { bucket, key };
}

export const s3KeysMissing =
  "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY to authenticate to the S3 server";

/** Reads the standard AWS environment variables. Returns undefined if the credentials are not set. */
export function s3AccessOf(environment: Readonly<Record<string, string | undefined>>): S3Access | undefined {
  const first = (...names: readonly string[]): string =>
    names.map((name) => environment[name]?.trim()).find((value) => value) ?? "";
  const [keyId, secret] = [first("AWS_ACCESS_KEY_ID"), first("AWS_SECRET_ACCESS_KEY")];
  if (keyId === "" || secret === "") return undefined;
  return {
    keyId,
    secret,
    sessionToken: first("AWS_SESSION_TOKEN"),
    endpoint: first("AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL").replace(/\/+$/, ""),
    region: first("AWS_REGION", "AWS_DEFAULT_REGION") || "us-east-1",
  };
}
