<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>elastickv</groupId>
  <artifactId>libraries-redis-om-spring</artifactId>
  <version>1</version>
  <description>Redis OM Spring</description>
  <dependencies>
    <dependency>
      <groupId>com.redis.om</groupId>
      <artifactId>redis-om-spring</artifactId>
      <version>2.0.7</version>
    </dependency>
  </dependencies>
</project>
