/**
 * The etcd version that this server reports. Clients use it to detect features: from 3.5.13 on, Kubernetes
 * relies on watch progress notifications, and kubeadm 1.34 requires 3.5.24. Before you raise it, match the
 * changes in etcd's changelog that clients can observe.
 */
export const etcdVersion = "3.5.24";
export const etcdClusterVersion = "3.5.0";
