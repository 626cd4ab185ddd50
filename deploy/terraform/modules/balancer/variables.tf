# Input variables.

variable "name" {
  description = "The cluster's name."
  type        = string
}

variable "region" {
  description = "Where it is made."
  type        = string
}

variable "network" {
  description = "Without public subnets the load balancer is internal."
  type = object({
    vpc_id          = string
    cidr            = string
    certificate_arn = string
    public_subnets  = optional(list(string))
  })
}

variable "subnets" {
  description = "Where it has its addresses."
  type        = list(string)
}

variable "client_cidrs" {
  description = "Who may reach it."
  type        = set(string)
}

variable "targets" {
  description = "The nodes' addresses, by name."
  type        = map(string)
}

variable "health_check" {
  description = "Times are seconds."
  type = object({
    path                = string
    interval            = number
    timeout             = number
    healthy_threshold   = number
    unhealthy_threshold = number
  })
}
