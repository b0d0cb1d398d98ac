/** A bucket of S3, and the key of an object in it, or what the keys of several begin with. */
export interface S3Place {
  readonly bucket: string;
  readonly key: string;
}

/** How a bucket is reached. */
export interface S3Access {
  readonly keyId: string;
  readonly secret: string;
  /** Part of temporary credentials; "": none. */
  readonly sessionToken: string;
  /** Address of the server, as https://minio.example:9000; "": the server of AWS for the region. */
  readonly endpoint: string;
  readonly region: string;
}

export function isS3(text: string): boolean {
  return /^s3:/i.test(text);
}

/** Reads "s3://bucket/folder/name"; undefined: it is not written like that. */
export function s3PlaceOf(text: string): S3Place | undefined {
  const [, bucket, key = ""] = /^s3:\/\/([a-z0-9][a-z0-9.-]{1,61}[a-z0-9])(?:\/(.*))?$/.exec(text) ?? [];
  // "." and ".." would be taken for steps in the address of the request.
  const isMisread = key.split("/").some((folder) => folder === "." || folder === "..");
  return bucket === undefined || isMisread ? undefined : { bucket, key };
}

export const s3KeysMissing =
  "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, by which the server of s3:// knows you";

/** Reads the variables that all tools for S3 know; undefined: there are no keys. */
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
