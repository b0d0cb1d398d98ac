/**
 * The etcd version that this server reports. Clients use it to detect features: from 3.5.13 on, Kubernetes
 * relies on watch progress notifications.
 */
export const etcdVersion = "3.5.21";
export const etcdClusterVersion = "3.5.0";
