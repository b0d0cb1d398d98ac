/** An S3 location: a bucket, and an object key or key prefix. */
export interface S3Location {
  readonly bucket: string;
  readonly key: string;
}

/** The keys that sign requests. */
export interface S3Keys {
  readonly keyId: string;
  readonly secret: string;
  /** Session token of temporary credentials; "" if none. */
  readonly sessionToken: string;
}

/** A role that is assumed with an OpenID Connect token, such as that of a Kubernetes service account. */
export interface WebIdentity {
  readonly roleArn: string;
  readonly tokenFile: string;
  readonly sessionName: string;
  /** URL of the Security Token Service; "" for the AWS endpoint of the region. */
  readonly endpoint: string;
}

/** The role of an ECS task or of EKS Pod Identity. Unset fields are "". Of each pair, the first takes precedence. */
export interface ContainerIdentity {
  readonly relativeUri: string;
  readonly fullUri: string;
  readonly tokenFile: string;
  readonly token: string;
}

/** Credentials and endpoint for accessing a bucket. */
export interface S3Access {
  readonly identity: S3Keys | WebIdentity | ContainerIdentity;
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
  "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_ROLE_ARN and AWS_WEB_IDENTITY_TOKEN_FILE, to authenticate to the S3 server, or use EKS Pod Identity or an ECS task role";

/** Reads the standard AWS environment variables. Returns undefined if the credentials are not set. */
export function s3AccessOf(environment: Readonly<Record<string, string | undefined>>): S3Access | undefined {
  const first = (...names: readonly string[]): string =>
    names.map((name) => environment[name]?.trim()).find((value) => value) ?? "";
  const server = {
    endpoint: first("AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"),
    region: first("AWS_REGION", "AWS_DEFAULT_REGION") || "us-east-1",
  };
  // The order of precedence is that of the AWS SDKs.
  const [keyId, secret] = [first("AWS_ACCESS_KEY_ID"), first("AWS_SECRET_ACCESS_KEY")];
  if (keyId !== "" && secret !== "")
    return { ...server, identity: { keyId, secret, sessionToken: first("AWS_SESSION_TOKEN") } };
  const [roleArn, tokenFile] = [first("AWS_ROLE_ARN"), first("AWS_WEB_IDENTITY_TOKEN_FILE")];
  const sessionName = first("AWS_ROLE_SESSION_NAME") || "kvorum";
  const endpoint = first("AWS_ENDPOINT_URL_STS", "AWS_ENDPOINT_URL");
  if (roleArn !== "" && tokenFile !== "")
    return { ...server, identity: { roleArn, tokenFile, sessionName, endpoint } };
  const identity = {
    relativeUri: first("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"),
    fullUri: first("AWS_CONTAINER_CREDENTIALS_FULL_URI"),
    tokenFile: first("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"),
    token: first("AWS_CONTAINER_AUTHORIZATION_TOKEN"),
  };
  return identity.relativeUri === "" && identity.fullUri === "" ? undefined : { ...server, identity };
}
